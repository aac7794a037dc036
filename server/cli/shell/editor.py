"""The prompt of the shell: highlighting, completion, and whether Enter runs the text."""

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from prompt_toolkit import PromptSession
from prompt_toolkit.application import get_app
from prompt_toolkit.auto_suggest import AutoSuggestFromHistory
from prompt_toolkit.completion import CompleteEvent, Completer, Completion
from prompt_toolkit.document import Document
from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.input import Input
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.layout.processors import HighlightMatchingBracketProcessor
from prompt_toolkit.lexers import Lexer
from prompt_toolkit.output import Output
from prompt_toolkit.styles import Style

from memql import language_service
from server.cli.output import replace_control_characters
from server.cli.scripts.splitting import split_script
from server.cli.shell.backslash_commands import COMMANDS, FORMATS
from server.cli.shell.history import BoundedHistory
from server.cli.shell.session import Session

STYLE = Style.from_dict(
    {
        "keyword": "bold ansiblue",
        "function": "ansicyan",
        "label": "ansigreen",
        "relation": "ansimagenta",
        "property": "",
        "variable": "",
        "parameter": "ansiyellow",
        "string": "ansired",
        "number": "ansicyan",
        "constant": "ansicyan",
        "operator": "",
        "bracket": "",
        "comment": "italic ansibrightblack",
        "error": "underline ansired",
        "command": "bold",
        "bottom-toolbar": "noreverse ansibrightblack",
        "bottom-toolbar.wrong": "noreverse ansired",
    }
)
_MAX_COMPLETIONS = 60
"""Maximum number of completions to show."""
_PREVIEW_CHARACTERS = 40
"""Characters to show of a parameter's value."""


class QueryLexer(Lexer):
    def lex_document(self, document: Document) -> Callable[[int], StyleAndTextTuples]:
        text = document.text
        lines: list[StyleAndTextTuples] = [[]]
        if text.lstrip().startswith("\\"):
            highlights: Iterable[tuple[int, int, str]] = [(0, len(text), "command")]
        else:
            highlights = language_service.highlight(text)
        end = 0
        for start, next_end, style in highlights:
            _append_styled(lines, "", text[end:start])
            _append_styled(lines, f"class:{style}", text[start:next_end])
            end = next_end
        _append_styled(lines, "", text[end:])
        return lambda number: lines[number] if number < len(lines) else []


def _append_styled(lines: list[StyleAndTextTuples], style: str, text: str) -> None:
    first, *rest = text.split("\n")
    lines[-1].append((style, first))
    lines.extend([(style, line)] for line in rest)


class QueryCompleter(Completer):
    """Completes queries from the catalog, and commands with their possible arguments."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterable[Completion]:
        text, cursor = document.text, document.cursor_position
        if text.lstrip().startswith("\\"):
            yield from self._complete_command(document.text_before_cursor.lstrip())
            return
        params = self._summarize_params()
        for completion in language_service.complete(text, cursor, self._session.catalog, params)[:_MAX_COMPLETIONS]:
            if completion.end == cursor:
                description = " · ".join(filter(None, (completion.detail, completion.description)))
                yield Completion(
                    completion.text, completion.start - cursor, display_meta=description or completion.kind
                )

    def _complete_command(self, text: str) -> Iterable[Completion]:
        word, space, argument = text.partition(" ")
        if not space:
            for name, command in COMMANDS.items():
                if f"\\{name}".startswith(word):
                    yield Completion(f"\\{name}", -len(word), display_meta=command.description)
            return
        catalog = self._session.catalog
        choices: dict[str, dict[str, str]] = {
            "\\d": {kind.name: kind.description for kind in catalog.kinds.values()}
            | {kind.name: kind.description for kind in catalog.relations.values()},
            "\\format": dict.fromkeys(FORMATS, ""),
            "\\timing": {"on": "", "off": ""},
            "\\unset": self._summarize_params(),
        }
        for name, description in choices.get(word, {}).items():
            if name.lower().startswith(argument.lower()):
                yield Completion(name, -len(argument), display_meta=description)

    def _summarize_params(self) -> dict[str, str]:
        """Return the start of the value of each parameter."""
        values = self._session.params
        return {name: replace_control_characters(str(value))[:_PREVIEW_CHARACTERS] for name, value in values.items()}


def is_complete(text: str) -> bool:
    """Return whether Enter runs the text: a command, a complete query, or text that ends with `;` or an empty line."""
    if text.lstrip().startswith("\\") or text.rstrip().endswith(";") or not text.strip():
        return True
    return text.rsplit("\n", 1)[-1].strip() == "" or not (_has_load_csv(text) or language_service.is_unfinished(text))


def _has_load_csv(text: str) -> bool:
    """Return whether the text is rewritten before it is sent, so that the language service would misjudge it."""
    return any(part.has_load_csv for part in split_script(text))


def _key_bindings() -> KeyBindings:
    keys = KeyBindings()

    @keys.add("enter")
    def _(event: KeyPressEvent) -> None:
        buffer = event.current_buffer
        if buffer.complete_state and buffer.complete_state.current_completion:
            buffer.complete_state = None  # Enter accepts the selected completion; the next Enter runs the query.
        elif is_complete(buffer.text):
            buffer.validate_and_handle()
        else:
            buffer.newline(copy_margin=True)

    @keys.add("escape", "enter")
    def _(event: KeyPressEvent) -> None:
        event.current_buffer.newline(copy_margin=True)

    return keys


class Editor:
    """Reads queries and commands from a terminal."""

    def __init__(
        self, session: Session, history: Path, keyboard: Input | None = None, screen: Output | None = None
    ) -> None:
        self._session = session
        self._prompt: PromptSession[str] = PromptSession(
            multiline=True,
            lexer=QueryLexer(),
            completer=QueryCompleter(session),
            complete_while_typing=True,
            history=BoundedHistory(history),
            auto_suggest=AutoSuggestFromHistory(),
            key_bindings=_key_bindings(),
            enable_open_in_editor=True,
            input_processors=[HighlightMatchingBracketProcessor()],
            style=STYLE,
            include_default_pygments_style=False,
            bottom_toolbar=self._toolbar,
            prompt_continuation=lambda width, number, soft: " " * (width - 2) + "· ",
            input=keyboard,
            output=screen,
        )

    async def read(self) -> str:
        """Return the text that was entered. Raise KeyboardInterrupt on Ctrl-C and EOFError on Ctrl-D."""
        draft, self._session.draft = self._session.draft, ""
        return await self._prompt.prompt_async(f"{self._session.client.tenant or 'memql'}> ", default=draft)

    def _toolbar(self) -> Any:
        """Return the toolbar: the first error in the text, or else the settings of the session."""
        text = get_app().current_buffer.text
        is_query = text.strip() and not text.lstrip().startswith(("\\", ":")) and not _has_load_csv(text)
        if is_query and not language_service.is_unfinished(text):
            for diagnosis in language_service.diagnose(text.rstrip().rstrip(";"), self._session.catalog):
                hint = f" ({diagnosis.problem.hint})" if diagnosis.problem.hint else ""
                place = f"line {diagnosis.span.line}, column {diagnosis.span.column}"
                return [
                    (
                        "class:bottom-toolbar.wrong",
                        replace_control_characters(f"{place}: {diagnosis.problem.message}{hint}"),
                    )
                ]
        timing = " · timing" if self._session.shows_timing else ""
        return [("class:bottom-toolbar", f"{self._session.output_format}{timing} · \\? help")]
