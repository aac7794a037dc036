"""Find the typed nodes that a text names, among those that a scope shows.

Each name is scored by itself, and only visible nodes are counted or compared, so that a hidden one changes no result.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.node_names import ORGANIZATION, NameTable, NodeName
from engine.database.read.read_view import ReadView
from engine.text.english.names import CONJUNCTION
from engine.text.names.features import NameType, has_word_beside
from engine.text.names.forms import Form
from engine.text.names.index import Hit
from engine.text.names.places import NamingText, Place, Spelling
from engine.text.names.properties import measure_agreement
from engine.text.names.scoring import is_written_plainly, read_type, score_place

MAX_CANDIDATES = 32
"""More nodes with the same words are a crowd, of which a sample is compared, and the rest is only counted."""
_CROWD_SAMPLE = 8
EARLIER_TURNS = 4
_PROBED_CANDIDATES = 2
"""If that many of a crowd of names don't suit a place, the others aren't tried."""

# Log odds
_CERTAIN = 0.0
_DOUBTFUL = -1.75
_NAMED_BEFORE = 2.5
_HAS_PROPERTY = 2.5
_IN_LIST = 1.5
_ALLOWED_WORDS = 2.0
"""Of ordinary words, if their type says that they count."""
_HOPELESS = _DOUBTFUL - max(_NAMED_BEFORE, _HAS_PROPERTY)


class NamedNode(NamedTuple):
    """The version of a node, and the label of its type. Unless it `is_certain`, the text may mean an ordinary word."""

    dense: int
    root: int
    label: str
    is_certain: bool


@dataclass(frozen=True, slots=True)
class NodeMention:
    """Some characters of a composed text, and the `probability` that they name one of `count` nodes. `nodes` are the
    best of those. `is_whole`: no more of the name is missing than its article."""

    start: int
    end: int
    nodes: tuple[NamedNode, ...]
    count: int
    probability: float
    is_whole: bool


class _Match(NamedTuple):
    """A node whose name suits a place, with log odds. `was_named`: it had the name when the text was recorded. A
    `crowd` has the numbers of all names with these words, if not all were tried."""

    place: Place
    name: NodeName
    score: float
    root: int
    dense: int
    was_named: bool
    crowd: Numbers | None


class NodeFinder:
    """Finds the nodes of `scope`, which is that of the view unless it is given."""

    def __init__(self, view: ReadView, table: NameTable, scope: Scope | None = None) -> None:
        self._view = view
        self._table = table
        self._scope = scope or view.scope
        self._shared_labels = {node.label for node in view.catalog.types.nodes if node.domain == "organization"}
        self._named_by_turn: dict[tuple[str, ...], set[int]] = {}
        self._crowd_sizes: dict[bytes, int] = {}

    def find(self, text: str, owners: Sequence[str], recorded: int = 0, earlier: Iterable[str] = ()) -> list[NamedNode]:
        """Return the nodes that a text names without ambiguity, in its order. See `find_mentions` for the arguments."""
        nodes: dict[int, NamedNode] = {}
        for group in self._find_groups(NamingText(text), owners, recorded, earlier):
            node = _to_node(group[0])
            is_whole = group[0].place.form <= Form.BARE
            if len(group) == 1 and not _is_crowd(group) and (node.is_certain or (is_whole and node.root not in nodes)):
                nodes[node.root] = node
        return list(nodes.values())

    def find_mentions(
        self, text: str, owners: Sequence[str], recorded: int = 0, earlier: Iterable[str] = ()
    ) -> list[NodeMention]:
        """Return the places where a text may name nodes of the organization or of `owners`, in its order.

        `recorded` is the root of a stored text: that still means the node which had a name then. `earlier` are the
        turns before the text, the latest last.
        """
        naming = NamingText(text)
        return [self._describe(naming, group) for group in self._find_groups(naming, owners, recorded, earlier)]

    def _find_groups(
        self, naming: NamingText, owners: Sequence[str], recorded: int, earlier: Iterable[str]
    ) -> list[list[_Match]]:
        audiences = [*owners[:1], ORGANIZATION, *owners[1:]]
        groups = []
        turns: list[str] | None = None
        for matches in self._list_matches(naming, audiences, recorded):
            group = self._narrow(naming, self._remove_copies(matches), audiences)
            if len(group) > 1 or group[0].score < _CERTAIN:
                group = self._weigh_properties(naming, group)
                turns = list(earlier)[-EARLIER_TURNS:] if turns is None else turns
                named = self._list_named(_select_turns(turns, group[0].place), owners, recorded)
                group = self._weigh_conversation(group, named)
            groups.append(_keep_best(group, lambda match: match.was_named))
        groups = [group for group in _weigh_lists(naming, groups) if group[0].score >= _DOUBTFUL]
        return _remove_overlaps(groups)

    # Candidates

    def _list_matches(self, text: NamingText, audiences: Sequence[str], recorded: int) -> Iterable[list[_Match]]:
        """Return the matches of each run of words, except within a longer name that is likely."""
        indexes = filter(None, map(self._table.indexes.get, dict.fromkeys(audiences)))
        hits = sorted((hit for index in indexes for hit in index.find(text)), key=lambda hit: (hit.first, -hit.end))
        by_span = defaultdict[tuple[int, int], list[_Match]](list)
        likely = (0, 0)
        for hit in hits:
            if hit.end <= likely[1] and (hit.first, hit.end) != likely:
                continue
            for match in self._match(text, hit, recorded):
                by_span[match.place.first, match.place.end].append(match)
                if match.score >= _CERTAIN:
                    likely = (hit.first, hit.end)
        return by_span.values()

    def _match(self, text: NamingText, hit: Hit, recorded: int) -> Iterator[_Match]:
        scores: dict[tuple[object, ...], float] = {}

        def judge(number: int) -> tuple[Place, NodeName, float] | None:
            name = self._table.read(number)
            parsed = self._table.parse(name.text)
            part = parsed.parts.get(hit.key)
            if not part or not (place := text.compare(hit.first, hit.end, parsed, part)):
                return None
            if (score := scores.get((place, name.source))) is None:
                score = scores[place, name.source] = self._score(text, place, name)
            return (place, name, score) if score > _HOPELESS else None

        # Most hits are ordinary words, for which the visibility needn't be looked up.
        if len(hit.numbers) <= _PROBED_CANDIDATES and not any(map(judge, hit.numbers)):
            return
        numbers = np.asarray(hit.numbers)
        size = 2 * MAX_CANDIDATES
        while len(rows := self._select_visible(numbers[:size], recorded)) <= MAX_CANDIDATES and size < len(numbers):
            size *= 16
        crowd = numbers if len(rows) > MAX_CANDIDATES else None
        sample = rows if crowd is None else rows[:_CROWD_SAMPLE]

        for rank, (number, root, dense, was_named) in enumerate(sample.tolist()):
            if crowd is not None and rank == _PROBED_CANDIDATES and max(scores.values(), default=-math.inf) < _DOUBTFUL:
                return
            if judgement := judge(number):
                yield _Match(*judgement, root, dense, bool(was_named), crowd)

    def _select_visible(self, numbers: Numbers, recorded: int) -> Numbers:
        """Return a row for each name of a visible node: its number, the root, the version, and whether it had the name
        when the text was recorded."""
        roots, firsts, ends = self._table.read_periods(numbers)
        versions = self._scope.visible_versions(np.where(roots < self._scope.count, roots, 0))
        is_named = (firsts <= versions) & (versions < ends)
        was_named = (firsts <= recorded) & (recorded < ends)
        for index in (was_named & (versions >= ends)).nonzero()[0].tolist():
            # A renamed node keeps its mentions. An alias is dropped for being wrong, and so takes them along.
            name = self._table.read(int(numbers[index]))
            present = map(self._table.read, self._table.list_numbers(int(roots[index]), int(versions[index])))
            is_named[index] = not name.is_alias and any(other[1:] == name[1:] for other in present)
        rows: Numbers = np.array([numbers, roots, versions, was_named]).compress(is_named, axis=1).T
        return rows

    def _score(self, text: NamingText, place: Place, name: NodeName) -> float:
        score = score_place(text, place, self._read_type(name), self._view.node_names.is_in_dictionary)
        is_allowed = name.source.has_ordinary_words and is_written_plainly(text, place)
        return max(score, _ALLOWED_WORDS) if is_allowed else score

    def _read_type(self, name: NodeName) -> NameType:
        display = self._view.prompt_rules.displays.get(name.source.label)
        return read_type(name.source.label, display.description if display else "")

    # Which of several nodes is meant

    def _remove_copies(self, matches: list[_Match]) -> list[_Match]:
        """A private node of a shared type never takes the name of the organization's record."""
        labels = {match.name.source.label for match in matches if match.name.audience == ORGANIZATION}
        labels &= self._shared_labels
        return [
            match for match in matches if match.name.audience == ORGANIZATION or match.name.source.label not in labels
        ]

    def _narrow(self, text: NamingText, matches: list[_Match], audiences: Sequence[str]) -> list[_Match]:
        """Return one match for each node that the same words may mean, the likeliest first."""

        def rank(match: _Match) -> tuple[int, ...]:
            place = match.place
            is_whole = place.form <= Form.BARE
            has_type = has_word_beside(text, place, self._read_type(match.name).key)
            closeness = (-place.spelling, -place.form) if is_whole else (0, 0)
            is_spelled = place.spelling < Spelling.SINGULAR
            return is_spelled, is_whole, has_type, *closeness, -audiences.index(match.name.audience)

        by_root: dict[int, _Match] = {}
        for match in sorted(_keep_best(matches, rank), key=lambda match: (-match.score, not match.was_named)):
            by_root.setdefault(match.root, match)
        return list(by_root.values())

    def _weigh_properties(self, text: NamingText, group: list[_Match]) -> list[_Match]:
        """Keep the nodes with a value that is beside the name: "Titanic (1997)"."""
        has_number = any(word.folded.isdigit() for word in text.words[max(group[0].place.first - 3, 0) :][:20])
        if _is_crowd(group) or not (has_number or (len(group) > 1 and group[0].score >= _DOUBTFUL)):
            return group
        names = {source.name for source in self._table.sources}
        agreements = {}
        for match, item in zip(group, self._view.items(match.dense for match in group), strict=True):
            values = [value for name, value in item.properties.items() if name not in names]
            agreements[match.root] = measure_agreement(text, match.place, values)
        group = _keep_best(group, lambda match: agreements[match.root])
        return _raise_scores(group, _HAS_PROPERTY) if agreements[group[0].root].is_strong else group

    def _weigh_conversation(self, group: list[_Match], named: set[int]) -> list[_Match]:
        repeated = [match._replace(crowd=None) for match in group if match.root in named]
        return _raise_scores(repeated, _NAMED_BEFORE) or group

    def _list_named(self, turns: Sequence[str], owners: Sequence[str], recorded: int) -> set[int]:
        """Return the roots of the nodes that some turns name beyond doubt."""
        roots: set[int] = set()
        for turn in turns:
            key = (turn, *owners)
            if key not in self._named_by_turn:
                self._named_by_turn[key] = {node.root for node in self.find(turn, owners, recorded) if node.is_certain}
            roots |= self._named_by_turn[key]
        return roots

    def _describe(self, text: NamingText, group: list[_Match]) -> NodeMention:
        best = group[0]
        crowds = {id(match.crowd): match.crowd for match in group if match.crowd is not None}
        count = sum(match.crowd is None for match in group)
        count += sum(self._count_nodes(crowd) for crowd in crowds.values())
        return NodeMention(
            text.words[best.place.first].start,
            text.words[best.place.end - 1].end,
            tuple(map(_to_node, group[:MAX_CANDIDATES])),
            max(count, len(group)),
            1 / (1 + math.exp(-best.score)),
            best.place.form <= Form.BARE,
        )

    def _count_nodes(self, crowd: Numbers) -> int:
        key = crowd.tobytes()
        if key not in self._crowd_sizes:
            roots = np.sort(self._select_visible(crowd, 0)[:, 1], kind="stable")
            self._crowd_sizes[key] = int(np.count_nonzero(np.diff(roots, prepend=0)))
        return self._crowd_sizes[key]


def _to_node(match: _Match) -> NamedNode:
    return NamedNode(match.dense, match.root, match.name.source.label, match.score >= _CERTAIN)


def _select_turns(turns: Sequence[str], place: Place) -> list[str]:
    """Return the turns that may have the same name. Most don't, and needn't be read."""
    beginning = max(place.expected.lower().split(), key=len)[:4]
    return [turn for turn in turns if beginning in turn.lower()]


def _is_crowd(group: Sequence[_Match]) -> bool:
    return any(match.crowd is not None for match in group)


def _keep_best(matches: list[_Match], rank: Callable[[_Match], tuple[float, ...] | bool]) -> list[_Match]:
    if len(matches) == 1:
        return matches
    ranks = [(rank(match),) for match in matches]
    best = max(ranks)
    return [match for match, own in zip(matches, ranks, strict=True) if own == best]


def _raise_scores(group: Sequence[_Match], log_odds: float) -> list[_Match]:
    return [match._replace(score=match.score + log_odds) for match in group]


def _weigh_lists(text: NamingText, groups: list[list[_Match]]) -> Iterator[list[_Match]]:
    """Raise the score of a whole name that is listed beside a likely one of its type."""
    likely = [group[0] for group in groups if group[0].score >= _CERTAIN + _IN_LIST]
    firsts = {(match.place.first, match.name.source.label) for match in likely}
    next_firsts = {(_find_next_member(text, match.place.end), match.name.source.label) for match in likely}
    for group in groups:
        place = group[0].place
        label = group[0].name.source.label
        is_listed = (place.first, label) in next_firsts or (_find_next_member(text, place.end), label) in firsts
        yield _raise_scores(group, _IN_LIST) if is_listed and place.form <= Form.BARE else group


def _find_next_member(text: NamingText, end: int) -> int | None:
    """Return the index of the word with which a list goes on after a member."""
    if text.keys[end : end + 1] == [CONJUNCTION]:
        return end + 1
    return end if text.read_gap(end).strip() == "," else None


def _remove_overlaps(groups: list[list[_Match]]) -> list[list[_Match]]:
    """Return the groups in the order of the text. The longest likely name takes its words, even if it is ambiguous."""

    def rank(group: list[_Match]) -> tuple[bool, int, float]:
        best = group[0]
        return best.score >= _CERTAIN, best.place.end - best.place.first, best.score

    taken: set[int] = set()
    chosen = []
    for group in sorted(groups, key=rank, reverse=True):
        indexes = range(group[0].place.first, group[0].place.end)
        if taken.isdisjoint(indexes):
            taken.update(indexes)
            chosen.append(group)
    return sorted(chosen, key=lambda group: group[0].place.first)
