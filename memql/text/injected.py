"""Find the parts of a message that its sender didn't say: what an agent's program has added or scheduled, recalled
memories, and a model's reasoning.

A tag in backticks is only talked about, and stays.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

from .program_markers import PREAMBLE, PROGRAM_MESSAGE, QUEUE_ENTRY, QUEUE_TITLE, SCHEDULED_ENDING, find_envelopes
from .quoted_contexts import find_quoted_contexts

_REPORT_TAGS = r"(?:task|agent|subagent|bash|system)[-_]notification|teammate-message|subagent[-_]result"
"""These have what another agent or a command wrote, which may imitate their end. All that follows belongs to them."""
_PROGRAM_TAGS = (
    r"system[-_]reminder|local-command-\w+|bash-std\w+|[\w-]{1,30}-hook|ide_\w+|environment_(?:context|details)"
    r"|user_instructions|user_shell_command|turn_aborted|attached_files|additional_data|recalled_memory"
    r"|codex_internal_context|hook_prompt|re(?:levant|called)-memories|memory-context|active_memory_plugin|auto-dream"
)
_REASONING_TAGS = r"(?:\w+:)?think(?:ing)?|thought|reasoning"
_TAG = re.compile(
    rf"<(?P<slash>/?)(?P<name>(?P<report>{_REPORT_TAGS})|{_PROGRAM_TAGS}|(?P<reasoning>{_REASONING_TAGS}))"
    r"(?:\s[^<>]{0,500})?>",
    re.IGNORECASE,
)
_EDITOR_STATE = re.compile(r"\s*# Context from my IDE setup.*## My request for Codex:\s*", re.DOTALL)
_CODE = r"```.*?```|`[^`\n]{1,200}`"
_CODE_OR_TAG = re.compile(f"{_CODE}|{_TAG.pattern}", re.IGNORECASE | re.DOTALL)
_SPACE = re.compile(r"\s*")
_LINE_START = re.compile(r"^[ \t]*\Z", re.MULTILINE)
_MENTION = re.compile(r" [a-z]")
"""What follows a tag that is the subject of a sentence."""
_MAX_INDENT = 40


def find_injected(text: str) -> list[tuple[int, int]]:
    """Return the spans of these parts in their order, with the white space that would be left over.

    >>> find_injected("<think>Hm.</think> Tin.")
    [(0, 19)]
    """
    return _find_in_queue(text) or _find_in_message(text)


def _find_in_queue(text: str) -> list[tuple[int, int]]:
    """Return the spans in a text that joins several messages, each with its own envelope; none in any other text. If
    they have several senders, the headings stay: without them, all would be the user's words."""
    if not (title := QUEUE_TITLE.search(text)):
        return []
    start, title_end = title.span(1)
    headings = list(QUEUE_ENTRY.finditer(text, title_end))
    injected = _find_in_message(text[:title_end])
    is_quoted = sum(last - first for first, last in injected) != start and bool(text[:start].strip())
    if is_quoted or len({heading["sender"] for heading in headings}) != 1:
        return []
    spans, markers = [], [(0, _skip_space(text, title_end)), *(heading.span() for heading in headings)]
    for (marker_start, start), (end, _) in pairwise([*markers, (len(text), 0)]):
        message = text[start:end].rstrip()  # The blank line after it keeps it apart from the next.
        spans += [(marker_start, start), *((start + first, start + last) for first, last in _find_in_message(message))]
    return spans


def _find_in_message(text: str) -> list[tuple[int, int]]:
    if editor_state := _EDITOR_STATE.match(text):
        return [editor_state.span()]
    spans: list[tuple[int, int]] = []
    parts = sorted([*_find_parts(text), *find_envelopes(text)])
    for start, end in _merge_spans([(0, _find_own_start(text, parts)), *parts]):
        previous_end = spans[-1][1] if spans else 0
        next_start = _skip_space(text, end)
        if next_start == len(text):
            spans.append((previous_end + len(text[previous_end:start].rstrip()), next_start))
        else:
            spans.append((start, next_start if start == previous_end or text[start - 1].isspace() else end))
    return spans


def _find_own_start(text: str, parts: Sequence[tuple[int, int]]) -> int:
    """Return the end of all that precedes the sender's words, which is that of the text if a program sent it."""
    if SCHEDULED_ENDING.search(text):
        return len(text)
    ends, end = dict(parts), 0
    while not PROGRAM_MESSAGE.match(text, start := _skip_space(text, end)):
        if start in ends:
            end = ends[start]
        elif preamble := PREAMBLE.match(text, start):
            end = preamble.end()
        else:
            return end
    return len(text)


def _merge_spans(spans: Sequence[tuple[int, int]]) -> list[tuple[int, int]]:
    """Join the sorted spans that overlap, and leave out empty ones."""
    merged: list[tuple[int, int]] = []
    for start, end in spans:
        if merged and start < merged[-1][1]:
            merged[-1] = (merged[-1][0], max(end, merged[-1][1]))
        elif start < end:
            merged.append((start, end))
    return merged


def _find_parts(text: str) -> Iterator[tuple[int, int]]:
    """Yield the elements, and the contexts between them."""
    position = 0
    for start, end in (*(_find_elements(text) if _TAG.search(text) else ()), (len(text), len(text))):
        yield from ((position + first, position + last) for first, last in find_quoted_contexts(text[position:start]))
        if start < end:
            yield start, end
        position = end


def _find_elements(text: str) -> Iterator[tuple[int, int]]:
    ends, position, is_first = _find_ends(text), 0, True
    while tag := _CODE_OR_TAG.search(text, position):
        start, position = tag.span()
        if not tag["name"]:
            continue
        begins_line = _LINE_START.search(text, max(0, start - _MAX_INDENT), start) is not None
        if tag["slash"]:
            # Some chat templates put the opening tag of the reasoning into the prompt.
            if is_first and tag["reasoning"] and (begins_line or not text[start - 1].isspace()):
                yield 0, position
        elif start in ends or (begins_line and not _MENTION.match(text, position)):  # Or else it was cut off.
            position = len(text) if tag["report"] else ends.get(start, len(text))
            yield start, position
        is_first = False


def _find_ends(text: str) -> dict[int, int]:
    """Return the end of each element by its start. A closing tag too many prolongs the last element."""
    ends: dict[int, int] = {}
    open_starts: defaultdict[str, list[int]] = defaultdict(list)
    last_starts: dict[str, int] = {}
    for tag in _TAG.finditer(text):
        name = tag["name"].lower()
        if text[tag.start() - 1 : tag.start()] == "`" == text[tag.end() : tag.end() + 1]:
            continue
        if not tag["slash"]:
            open_starts[name].append(tag.start())
            continue
        if open_starts[name]:
            last_starts[name] = open_starts[name].pop()
        if name in last_starts:
            ends[last_starts[name]] = tag.end()
    return ends


def _skip_space(text: str, start: int) -> int:
    space = _SPACE.match(text, start)
    return space.end() if space else start
