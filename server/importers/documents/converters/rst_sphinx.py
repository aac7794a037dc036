"""Stand in for the directives and roles of Sphinx and its extensions, so that docutils keeps their words."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, ClassVar

from docutils import nodes
from docutils.parsers.rst import Directive, directives, roles
from docutils.statemachine import StringList

from server.importers.documents.sections import MAX_HEADING_CHARACTERS

OMISSION = "omission"
"""The attribute of a comment that stands for content which is not in the file."""
INCLUDED_FILES = "included files and raw content of reStructuredText"

_OWN_DIRECTIVES = frozenset("table csv-table list-table image figure replace unicode date".split())
_OWN_ROLES = frozenset("sub subscript sup superscript pep rfc".split())
"""Those of docutils that are used as they are."""

_CODE = frozenset("code code-block sourcecode code-tab doctest testcode testoutput math productionlist prompt".split())
_TABS = frozenset("tab tab-item group-tab code-tab".split())
_NOT_IN_FILE = frozenset("include literalinclude raw".split())
_UNSEEN = frozenset(
    "contents currentmodule default-domain default-role highlight index meta module role rst-class sectnum "
    "tabularcolumns target-notes testcleanup testsetup title todo".split()
)
_WRAPPERS = frozenset("container only ifconfig tabs tab-set grid grid-item hlist glossary compound".split())
"""Their arguments are conditions, classes or sizes."""
_LABELS = {
    **{name: f"{name.title()}:" for name in "attention caution danger error hint important note tip warning".split()},
    "seealso": "See also:",
    "versionadded": "Added in version",
    "versionchanged": "Changed in version",
    "versionremoved": "Removed in version",
    "deprecated": "Deprecated since version",
}
_SIGNATURE = re.compile(
    r"(?:auto)?(?:function|class|method|attribute|property|data|exception|decorator|module|macro|member|type|struct)"
    r"|describe|object|option|cmdoption|envvar|confval|\w+:.+"
)
_SHOWN_OPTIONS = ("type", "default", "value", "synopsis")
_TITLED_TARGET = re.compile(r"(?s)(.*\S)\s*(?<!\x00)<([^<>]*)>")
_TEXT_ROLES = frozenset("code literal math file samp command kbd regexp".split())
"""Angle brackets in these are no target."""


@contextmanager
def accept_sphinx_markup() -> Iterator[None]:
    """Let docutils know each directive and role. It has no setting for that, but the reader's process is its own."""
    find_directive = directives.directive
    find_role = roles.role

    def choose_directive(name: str, *arguments: Any) -> Any:
        return find_directive(name, *arguments) if name.lower() in _OWN_DIRECTIVES else (_AnyDirective, [])

    def choose_role(name: str, *arguments: Any) -> Any:
        return find_role(name, *arguments) if name.lower() in _OWN_ROLES else (_read_role, [])

    directives.directive = choose_directive
    roles.role = choose_role
    try:
        yield
    finally:
        directives.directive = find_directive
        roles.role = find_role


class _AnyOptions(dict[str, Callable[[str], str]]):
    def __bool__(self) -> bool:
        return True

    def __missing__(self, name: str) -> Callable[[str], str]:
        return lambda value: value or ""


class _AnyDirective(Directive):
    optional_arguments = 1
    final_argument_whitespace = True
    has_content = True
    option_spec: ClassVar[_AnyOptions] = _AnyOptions()

    def run(self) -> list[nodes.Node]:
        name = self.name.lower().removeprefix("py:")
        argument = "".join(self.arguments)
        if name in _NOT_IN_FILE:
            return [nodes.comment(**{OMISSION: INCLUDED_FILES})]
        if name in _UNSEEN or (name == "toctree" and "hidden" in self.options):
            return []

        body = nodes.container()
        if caption := self.options.get("caption"):
            body += self._parse_text(f"{caption}:")
        if name in _TABS:
            words = argument.split(maxsplit=1) if name == "code-tab" else [argument]
            body["tab"] = self._parse_text(words[-1]).astext() if words else ""

        if name in _CODE:
            # Without an empty line before it, the code follows its language in the argument.
            lines = argument.splitlines()[name not in ("math", "productionlist") :]
            body += nodes.literal_block(text="\n".join([*lines, *self.content]))
            return [body]
        if name == "toctree":
            entries = filter(None, map(str.strip, [*argument.splitlines(), *self.content]))
            items = (nodes.list_item("", nodes.paragraph("", "", _read_reference("doc", each))) for each in entries)
            body += nodes.bullet_list("", *items)
            return [body]

        if argument and _SIGNATURE.fullmatch(name):
            # Like the label of a tab, it is the heading of its content alone.
            signature = " ".join(argument.replace("\\\n", "").split())
            if len(signature) < MAX_HEADING_CHARACTERS and self.content:
                body["tab"] = signature
            else:
                body += nodes.paragraph("", "", nodes.literal(text=signature))
            argument = ""

        if name not in _TABS and name not in _WRAPPERS:
            body += self._introduce(name, argument)
        self.state.nested_parse(self.content, self.content_offset, body)
        return [body]

    def _introduce(self, name: str, argument: str) -> list[nodes.Node]:
        """Return what stands above the content: a label or a title, and options such as a default."""
        parts: list[nodes.Node] = []
        if name in _LABELS:
            version, _, text = argument.replace("\n", " ").partition(" ")
            note = f"{version}: {text}" if text or self.content else f"{version}."
            words = argument if _LABELS[name].endswith(":") else note
            parts.append(self._parse_text(f"{_LABELS[name]} {words}".strip()))
        elif argument:
            self.state.nested_parse(StringList(argument.splitlines(), ""), self.lineno, title := nodes.container())
            parts.append(title)

        if name.startswith("auto"):
            parts.append(nodes.comment(**{OMISSION: "descriptions that Sphinx takes from source code"}))
        shown = (f"{each.title()}: {self.options[each]}" for each in _SHOWN_OPTIONS if self.options.get(each))
        return [*parts, *map(self._parse_text, shown)]

    def _parse_text(self, text: str) -> nodes.paragraph:
        return nodes.paragraph("", "", *self.state.inline_text(text, self.lineno)[0])


def _read_role(name: str, _source: str, text: str, *_: Any, **__: Any) -> tuple[list[nodes.Node], list[nodes.Node]]:
    role = name.lower().rpartition(":")[2]
    if role in _TEXT_ROLES or not role:
        return [nodes.literal(text=nodes.unescape(text, restore_backslashes=role in ("math", "regexp")))], []
    return [_read_reference(role, text)], []


def _read_reference(role: str, text: str) -> nodes.Node:
    """Return the words of `title <target>` or `~module.name`, as a link if they lead to a page or to a label."""
    if titled := _TITLED_TARGET.fullmatch(text):
        words, target = titled.groups()
    else:
        target = text
        words = text.rpartition(".")[2].lstrip("~") if text.startswith("~") else text.removeprefix("!")

    words = nodes.unescape(words)
    if role == "doc" and "*" not in target:
        return nodes.reference("", words if titled else words.lstrip("./"), refuri=target)
    if role == "ref":
        return nodes.inline("", words, label=nodes.fully_normalize_name(target), has_title=bool(titled))
    return nodes.inline("", words)
