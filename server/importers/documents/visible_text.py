"""Reduce Markdown and MDX to what a reader of the page sees, with tabs under their labels. Code is never changed."""

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from markdown_it import MarkdownIt
from markdown_it.token import Token

from server.importers.documents import mdx
from server.importers.documents.sections import TAB_END, format_tab_start

_REMOVED = "\ufdd3"
"""Stands where something was removed. A line that has nothing else goes too, so that a list or a table stays whole."""
_BREAK = "\ufdd4"
"""A line break that is added. Until the end, each line keeps its number."""
_MAX_TAB_DEPTH = 8

_MARKDOWN = MarkdownIt("commonmark", {"maxNesting": 60}).disable("reference")
_INDENTED_MARKDOWN = MarkdownIt("commonmark", {"maxNesting": 60}).disable(["reference", "code", "html_block"])
"""For MDX and the tabs of MkDocs, where indentation makes no code."""

_CODE_SPAN = r"\\[^\n]|(?<!`)(?P<ticks>`++)(?:[^\n]|\n(?![ \t]*\n)){1,2000}?(?<!`)(?P=ticks)(?!`)"
# Only a comment that begins its line can have several paragraphs.
_HIDDEN = r"""(?P<hidden>
    (?:(?<=^)|(?<=^\ )|(?<=^\ \ )|(?<=^\ \ \ )|(?<=^\ \ \ \ )|(?<=>)|(?<=>\ ))<!--(?:(?!\n<!--)[\s\S])*?-->
    | <!--(?:(?!<!--|\n[ \t]*\n)[\s\S])*?-->
    | ^<(?P<element>style|script)\b(?:(?!<(?P=element))[\s\S])*?</(?P=element)>
    | ^\[[^\[\]\n]*\]:[ ](?:\#|<>)[ ]+[("'].*$
)"""
_MARKDOWN_PARTS = re.compile(rf"(?mx){_CODE_SPAN}|{_HIDDEN}")
_MDX_PARTS = re.compile(
    rf"(?mx){_CODE_SPAN}|{_HIDDEN}|(?P<comment>{mdx.COMMENT})|(?P<tag>{mdx.TAG_START})|(?P<statement>^(?:im|ex)port\b)"
)
_MAY_HIDE = ("<!--", "<style", "<script", "]: #", "]: <>")
_MDX_SIGN = re.compile(r"""(?m)^import\s[^\n]*["'](?:@|\.\.?/)[^\n]*$|^ *<Tabs[\s>]""")
_HEADING_ID = re.compile(r"\{/\* *(#[\w.-]+) *\*/\}")
_MKDOCS_TAB = re.compile(r'[ \t]*===[!+]{0,2} +"(?P<label>.+)"\s*$')
_BLOCK_TAB = re.compile(r" *(?P<fence>/{3,}) *tab *\| *(?P<label>\S.*)$")
_ADMONITION = re.compile(r" *(?:!!!|\?\?\?\+?) ")


def read_visible_lines(text: str, path: PurePosixPath) -> list[str | None]:
    """Return what each line of a file shows: None if it is gone, and several lines where it has the label of a tab.

    >>> read_visible_lines("55 euros<!-- 70\\nfrom June -->\\n`<!-- code -->`", PurePosixPath("fees.md"))
    ['55 euros', None, '`<!-- code -->`']
    """
    suffix = path.suffix.lower()
    if suffix in (".txt", ".text"):
        return list(text.split("\n"))

    if suffix == ".mdx" or _is_mdx(text):
        lines = _show_mdx(text)
    else:
        lines = _show_markdown(text)
    return [_finish_line(line) if _REMOVED in line or _BREAK in line else line for line in lines]


def _finish_line(line: str) -> str | None:
    if _REMOVED in line and not line.strip(f"{_REMOVED} \t"):
        return None
    line = re.sub(f"(?:(?<= ){_REMOVED}+ |{_REMOVED})", "", line).rstrip()
    return "\n".join(re.split(f"{_BREAK}[ \t]*", line))


def _is_mdx(text: str) -> bool:
    """Docusaurus reads files with the suffix .md as MDX too."""
    if not (("<Tabs" in text or "import " in text) and _MDX_SIGN.search(text)):
        return False
    return _MDX_SIGN.search("\n".join(_mask_code(text.split("\n"), _MARKDOWN))) is not None


def _show_markdown(text: str) -> list[str]:
    lines = text.split("\n")
    if ("===" in text or "///" in text) and any(_MKDOCS_TAB.match(line) or _BLOCK_TAB.match(line) for line in lines):
        lines = _mark_mkdocs_tabs(lines)
    if not any(sign in text for sign in _MAY_HIDE):
        return lines

    text = "\n".join(lines)
    parts = _MARKDOWN_PARTS.finditer("\n".join(_mask_code(lines, _MARKDOWN)))
    edits = [(part.start(), part.end(), _REMOVED) for part in parts if part["hidden"]]
    return _apply_edits(text, edits)


def _show_mdx(text: str) -> list[str]:
    lines = text.split("\n")
    for token in _find_code(lines, _INDENTED_MARKDOWN) if "mdx-code-block" in text else ():
        if token.map and token.info.strip() == "mdx-code-block":  # Docusaurus runs it, and doesn't show it.
            lines[token.map[0]] = ""
            lines[token.map[1] - 1] = lines[token.map[1] - 1].replace(token.markup, "")

    text = "\n".join(lines)
    components = mdx.Components()
    masked = "\n".join(_mask_code(lines, _INDENTED_MARKDOWN))
    lines = _apply_edits(text, list(_find_mdx_edits(text, masked, components)))

    # Authors indent what is within tags, which would be code in Markdown.
    for element, last_line in reversed(components.bodies):
        margin = 0 if element.is_tab else _measure_indent(lines[element.line])
        _dedent(lines, range(element.line + 1, last_line), margin)
    return lines


def _find_mdx_edits(text: str, masked: str, components: mdx.Components) -> Iterator[tuple[int, int, str]]:
    position = 0
    line = 0
    while part := _MDX_PARTS.search(masked, position):
        start, end = part.span()
        line += masked.count("\n", position, start)

        if heading_id := _HEADING_ID.fullmatch(part[0]):
            yield start, end, f"{{{heading_id[1]}}}"
        elif part["hidden"] or part["comment"]:
            yield start, end, _REMOVED
        elif part["tag"] and (tag_end := mdx.find_tag_end(text, start)):
            end = tag_end
            yield start, end, components.replace_tag(text[start:end], line).replace("\n", _BREAK)
        elif part["statement"] and _begins_block(text, start) and mdx.STATEMENT.match(text, start):
            end = max(end, mdx.find_statement_end(text, start))
            yield start, end, _REMOVED

        line += masked.count("\n", start, end)
        position = end


def _begins_block(text: str, start: int) -> bool:
    previous_line = text[text.rfind("\n", 0, max(start - 1, 0)) + 1 : start].strip()
    return not previous_line or previous_line.startswith("#") or previous_line.endswith(("-->", "*/}"))


def _apply_edits(text: str, edits: Sequence[tuple[int, int, str]]) -> list[str]:
    """Replace the parts between these starts and ends, and return as many lines as the text has."""
    parts = []
    position = 0
    for start, end, replacement in edits:
        parts += [text[position:start], replacement, f"\n{_REMOVED}" * text.count("\n", start, end)]
        position = end
    return "".join([*parts, text[position:]]).split("\n")


def _mark_mkdocs_tabs(lines: Sequence[str]) -> list[str]:
    """Replace `=== "Label"` with its indented lines, and `/// tab | Label` up to its fence."""
    result = list(lines)
    masked = _mask_code(lines, _INDENTED_MARKDOWN)
    ends: list[int] = []
    for index, line in enumerate(masked):
        if not (tab := _MKDOCS_TAB.match(line) or _BLOCK_TAB.match(line)):
            continue
        ends = [end for end in ends if end > index]
        if len(ends) == _MAX_TAB_DEPTH:
            continue

        if tab.re is _BLOCK_TAB:
            end = next((at for at in range(index, len(lines)) if masked[at].strip() == tab["fence"]), len(lines))
            result[end : end + 1] = [""] * (end < len(lines))
        else:
            end = _find_indented_end(lines, index)
        ends.append(end)

        _dedent(result, range(index + 1, end), 0)
        result[index] = format_tab_start(tab["label"])
        if end < len(lines):
            result[end - 1] += f"{_BREAK}{TAB_END}"
    return result


def _find_indented_end(lines: Sequence[str], start: int) -> int:
    indent = _measure_indent(lines[start])
    following = (index for index in range(start + 1, len(lines)) if lines[index].strip())
    return next((index for index in following if _measure_indent(lines[index]) <= indent), len(lines))


def _dedent(lines: list[str], indexes: range, margin: int) -> None:
    """Move lines to the left, until the first of them with text is at the margin."""
    first = next((lines[index] for index in indexes if lines[index].strip(f" \t{_REMOVED}")), "")
    if (width := _measure_indent(first) - margin) <= 0:
        return

    indentation = re.compile(rf"\t{{1,{(width + 3) // 4}}}| {{0,{width}}}")
    for index in indexes:
        if match := indentation.match(lines[index]):
            lines[index] = lines[index][match.end() :]


def _measure_indent(line: str) -> int:
    return len(line[: len(line) - len(line.lstrip(" \t"))].expandtabs(4))


def _mask_code(lines: Sequence[str], parser: MarkdownIt) -> list[str]:
    """Return the lines with letters in the place of blocks of code, so that all positions stay."""
    masked = list(lines)
    for token in _find_code(lines, parser):
        start, end = token.map or (0, 0)
        if token.type == "code_block" and any(map(_ADMONITION.match, lines[max(start - 2, 0) : start])):
            masked[start:end] = _mask_code(lines[start:end], _INDENTED_MARKDOWN)  # The text of a note in MkDocs.
        else:
            masked[start:end] = ["x" * len(line) for line in lines[start:end]]
    return masked


class _CodeTokens(list[Token]):
    """Keeps only the blocks of code: the others would take kilobytes for each line."""

    def append(self, token: Token) -> None:
        if token.type in ("fence", "code_block"):
            super().append(token)


def _find_code(lines: Sequence[str], parser: MarkdownIt) -> list[Token]:
    tokens = _CodeTokens()
    source = "\n".join(line.partition(_BREAK)[0] for line in lines)
    parser.block.parse(source + "\n", parser, {}, tokens)
    return tokens
