"""Write the arguments or the result of a call in a given room. The fields that say least go first.

    status=cancelled, flights=[{number=HAT139, prices={economy=114, …}}, …], …

A field stays under its parents, since `economy=16` may be seats or dollars. A text is in quotes unless it is one word,
so that it can't pass for further fields.
"""

import json
import re
from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, NamedTuple

from engine.memory.context.messages import find_terms
from engine.memory.context.tokens import measure_size
from engine.text.english.calls import STATUS_FIELDS
from engine.text.identifiers import is_identifier
from memql.text.excerpts import OMISSION

Path = tuple[str | int, ...]

_PLAIN = re.compile(r"[\w./@:+#$%-]+")
_LABEL = re.compile(r"\[([A-Z]?\d+)\]")
_NAME_PARTS = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_PASSAGE_END = re.compile(r"\n+|(?<=[.!?])\s+")
_VALUE_CHARACTERS, _NAME_CHARACTERS, _WORDS_CHARACTERS = 160, 60, 40
_ESSENTIAL = 100.0
"""The worth of a field that is never left out."""
_MAX_ESSENTIAL_FIELDS = 12


@dataclass(frozen=True)
class Focus:
    """The terms of what is asked, and the identifiers that it names, in lower case. An agent that is to go on
    `needs_identifiers` more than anything else."""

    terms: Set[str] = frozenset()
    identifiers: Set[str] = frozenset()
    needs_identifiers: bool = False
    _shares: dict[str, float] = field(default_factory=dict)

    def match(self, text: str) -> float:
        """Return the share of a text's terms that are asked for."""
        if (share := self._shares.get(text)) is None:
            terms = find_terms(text) if self.terms else frozenset()
            share = self._shares[text] = len(terms & self.terms) / max(len(terms), 1)
        return share


class Leaf(NamedTuple):
    path: Path
    value: Any

    @property
    def name(self) -> str:
        return next((step for step in reversed(self.path) if isinstance(step, str)), "")


def list_leaves(value: Any, path: Path = ()) -> Iterator[Leaf]:
    if not (value and isinstance(value, dict | list)):
        yield Leaf(path, value)
        return
    for step, member in value.items() if isinstance(value, dict) else enumerate(value):
        yield from list_leaves(member, (*path, step))


def quote_text(text: str, max_characters: int = _VALUE_CHARACTERS) -> str:
    """Return a text on one line, without anything that looks like the label of another."""
    text = _LABEL.sub(r"(\1)", " ".join(text.split()))
    if len(text) > max_characters:
        half = max_characters // 2
        text = f"{text[:half]}{OMISSION}{text[len(text) - half :]}"
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)


def format_fields(
    value: Any, focus: Focus, room: int, *, are_arguments: bool = False, shown: Mapping[str, Any] | None = None
) -> str:
    """Return a value in about `room` bytes. Its status is always there, and so are the flags and identifiers of
    arguments: they say whether something was done, and to what. Fields that equal those of `shown` are left out."""
    if isinstance(value, str):
        return quote_text(_select_passages(value, focus, room), room)
    if not (value and isinstance(value, dict | list)):
        return json.dumps(value)

    leaves = list(list_leaves(value))
    worths = _weigh_leaves(leaves, focus, are_arguments=are_arguments)
    repeated = [(name,) for name, each in (shown or {}).items() if isinstance(value, dict) and value.get(name) == each]
    # A text that is nearly all of a result gets its room.
    text_room = max(_VALUE_CHARACTERS, room // len(leaves) - _NAME_CHARACTERS)

    texts: dict[Path, str] = {}
    parents: set[Path] = {()}
    for rank, index in enumerate(sorted(range(len(leaves)), key=lambda index: -worths[index])):
        path, member = leaves[index]
        is_essential = worths[index] >= _ESSENTIAL and rank < _MAX_ESSENTIAL_FIELDS
        if not is_essential and (room <= 0 or path[:1] in repeated):
            continue

        text = format_fields(member, focus, text_room)
        new_steps = [path[:end] for end in range(1, len(path) + 1) if path[:end] not in parents]
        size = measure_size(text) + sum(len(str(each[-1])) + 8 for each in new_steps) - 5
        if is_essential or size <= room:
            texts[path] = text
            parents.update(new_steps)
            room -= size

    text = _format_members(value, (), texts, parents)
    return text if isinstance(value, dict) else f"[{text}]"


def _weigh_leaves(leaves: list[Leaf], focus: Focus, *, are_arguments: bool) -> list[float]:
    matches = [_match_value(leaf.value, focus) for leaf in leaves]
    # The other fields of a member that is asked for, such as the price of one product among several.
    named_parents: dict[Path, float] = {}
    for leaf, match in zip(leaves, matches, strict=True):
        if len(leaf.path) > 1:
            named_parents[leaf.path[:-1]] = max(match, named_parents.get(leaf.path[:-1], 0))

    worths = []
    seen: set[str] = set()
    for leaf, match in zip(leaves, matches, strict=True):
        words = _NAME_PARTS.findall(leaf.name)
        is_status = bool(words) and words[-1].lower() in STATUS_FIELDS
        is_outer = len(leaf.path) <= 2 and all(isinstance(step, str) for step in leaf.path)
        is_decisive = are_arguments and (isinstance(leaf.value, bool) or is_identifier(str(leaf.value)))
        if is_outer and ((is_status and leaf.value is not None) or is_decisive):
            worths.append(_ESSENTIAL - len(leaf.path) + 2)
            continue

        names = " ".join(word for step in leaf.path if isinstance(step, str) for word in _NAME_PARTS.findall(step))
        relevance = max(focus.match(" ".join(words)), focus.match(names)) + match
        relevance += 0.5 * max(named_parents.get(leaf.path[:end], 0) for end in range(len(leaf.path)))
        place = sum(step for step in leaf.path if isinstance(step, int))
        worth = (2.0 if is_status else _weigh_value(leaf.value)) + 3 * relevance * (1 if leaf.value else 0.3)

        if isinstance(leaf.value, str):
            worth += 3 * (focus.needs_identifiers and is_identifier(leaf.value))
            worth *= 0.4 if leaf.value in seen else 1
            seen.add(leaf.value)
        worths.append(worth - 0.2 * len(leaf.path) - 0.1 * min(place, 10))
    return worths


def _match_value(value: Any, focus: Focus) -> float:
    if isinstance(value, bool) or not isinstance(value, str | int):
        return 0
    text = str(value)
    if text.lower() in focus.identifiers:
        return 1
    return 0 if is_identifier(text) else focus.match(text)


def _weigh_value(value: Any) -> float:
    if not value:
        return 0
    if not isinstance(value, str):
        return 0.8 if isinstance(value, bool) else 1.6
    if is_identifier(value):
        return 2.2
    return 1.2 if len(value) <= _WORDS_CHARACTERS else 0.7


def _format_members(value: Any, path: Path, texts: Mapping[Path, str], parents: Set[Path]) -> str:
    parts = []
    for step, member in value.items() if isinstance(value, dict) else enumerate(value):
        own_path = (*path, step)
        if own_path not in parents:
            continue
        if (text := texts.get(own_path)) is None:
            members = _format_members(member, own_path, texts, parents)
            text = f"{{{members}}}" if isinstance(member, dict) else f"[{members}]"
        parts.append(f"{quote_text(step, _NAME_CHARACTERS)}={text}" if isinstance(step, str) else text)
    return ", ".join(parts if len(parts) == len(value) else [*parts, OMISSION])


def _select_passages(text: str, focus: Focus, max_characters: int) -> str:
    """Return those lines or sentences of a long text that are asked for, or else all of it."""
    if len(text) <= max_characters:
        return text
    passages = _PASSAGE_END.split(text)
    counts = [len(find_terms(passage) & focus.terms) for passage in passages] if focus.terms else []
    if not any(counts):
        return text

    best = counts.index(max(counts))
    chosen = {best}
    room = max_characters - len(passages[best])
    ends = 0, len(passages) - 1  # They say what it is and how it went.
    for index in sorted(range(len(passages)), key=lambda each: (each not in ends, -counts[each], abs(each - best))):
        size = len(passages[index]) + len(f" {OMISSION} ")
        if index not in chosen and size <= room:
            chosen.add(index)
            room -= size

    runs = groupby(range(len(passages)), chosen.__contains__)
    return " ".join(" ".join(passages[each] for each in run) if is_chosen else OMISSION for is_chosen, run in runs)
