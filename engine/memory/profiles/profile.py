"""Read the profile of an entity through a read view. It has the facts of this entity, and for a user the
conditions of their household."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

import numpy as np

from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.profiles.sections import Candidate, Choice, Section, choose_facts, read_section
from engine.memory.reads.doubts import Doubt, read_doubts
from engine.memory.reads.profile_items import Trait, find_profile_items
from engine.model.instruction_scope import RequestedScope, is_in_scope, read_scope
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState, RelationState
from engine.text.speakers import is_from_other
from memql.catalog.kinds import READING_KIND
from memql.text.cleaning import clean_text
from memql.types.values import micros


@dataclass(frozen=True, slots=True)
class ProfileLine:
    """A fact in a profile. `text` is one line. `when` dates an event or a plan whose text doesn't, and is otherwise
    empty. `source` is the DERIVED_FROM relation to where the fact was last told; None if the principal sees none.
    `doubts` are the later sentences that may have outdated it, the newest first."""

    section: Section
    is_essential: bool
    text: str
    when: str
    fact: ItemState
    source: RelationState | None
    doubts: Sequence[Doubt]
    has_own_words: bool
    """Whether a person or a program has written or corrected it, so that no message says the same."""


@dataclass(frozen=True, slots=True)
class Quotation:
    """A sentence of a `memory` in which users describe themselves. Without a `section`, it tells what they have given
    up. `subject` is a word such as `work` or `music`."""

    section: Section | None
    subject: str
    text: str
    memory: ItemState
    item: ItemState
    """The statement, or else the memory."""
    passage: str = ""
    """Of a rule that needs them, the sentences around it with its own."""


@dataclass(frozen=True, slots=True)
class Profile:
    """The profile of an entity. `lines` are sorted by importance. `fact_count` includes the facts without a line."""

    entity: ItemState
    lines: Sequence[ProfileLine]
    fact_count: int
    quotations: Sequence[Quotation] = ()

    def select_quotations(self, section: Section | None) -> list[Quotation]:
        return [each for each in self.quotations if each.section is section]

    def sections(self) -> dict[Section, list[ProfileLine]]:
        """Return the sections that have lines, in the order in which they are shown."""
        sections = {section: [line for line in self.lines if line.section is section] for section in Section}
        return {section: lines for section, lines in sections.items() if lines}


def read_profile(
    view: ReadView, entities: Sequence[ItemState], *, owner: str | None = None, scope: RequestedScope | None = None
) -> Profile:
    """Return the profile of the first entity, with the facts of all: they stand for one person in several domains.
    With `owner`, only the facts of this owner count, without what others in a group chat say about them. Raise
    `RefusedError` if it reads too many relations."""
    as_subject, as_object = (_find_facts(view, entities, kind, owner) for kind in ("SUBJECT", "OBJECT"))
    as_subject = as_subject if owner is None else np.union1d(as_subject, _find_vital_facts(view, owner))
    as_object = np.setdiff1d(as_object, as_subject)
    # What others say about a place or a team must not use up the limit before the entity's own facts.
    roots = np.concatenate([as_object, as_subject])[-view.limits.profile_facts :]
    sources, subject_roots = _find_sources(view, roots), set(as_subject.tolist())
    roots = roots if owner is None else _remove_hearsay(view, roots)
    candidates = [
        _create_candidate(view, fact, fact.root in subject_roots, sources[fact.root])
        for fact in view.items(view.scope.visible_versions(roots).tolist())
        if not fact.erased and not _is_past_plan(view, fact) and (not scope or _holds_in(view, fact, scope))
    ]
    choices = {choice.candidate.fact.root: choice for choice in choose_facts(candidates, view.limits)}
    doubts = read_doubts(view, choices)
    lines = [_create_line(view, choice, sources[root], doubts.get(root, ())) for root, choice in choices.items()]
    return Profile(entities[0], lines, len(as_subject) + len(as_object))


def read_lines(view: ReadView, facts: Sequence[ItemState], scope: RequestedScope) -> list[ProfileLine]:
    """Return lines for some visible facts of the principal, whatever their subjects, in their order."""
    roots = _remove_hearsay(view, np.array([fact.root for fact in facts], np.int64))
    sources, doubts = _find_sources(view, roots), read_doubts(view, roots.tolist())
    return [
        _create_line(
            view, Choice(candidate, read_section(fact.properties), False), sources[fact.root], doubts.get(fact.root, ())
        )
        for fact in facts
        if fact.root in roots and not _is_past_plan(view, fact) and (not scope or _holds_in(view, fact, scope))
        for candidate in [_create_candidate(view, fact, True, sources[fact.root])]
    ]


def _find_vital_facts(view: ReadView, owner: str) -> Numbers:
    """Return the roots of the conditions that a language model has found in an owner's household."""
    if READING_KIND not in view.scope.columns.codes:
        return np.empty(0, np.int64)
    versions = find_profile_items(view, owner).select(Trait.VITAL)
    roots: Numbers = view.scope.columns.column("root")[versions]
    return roots


def _holds_in(view: ReadView, fact: ItemState, scope: RequestedScope) -> bool:
    """Return False for an instruction or decision that was only given elsewhere."""
    if fact.properties.get("category") not in ("procedure", "decision"):
        return True
    events = () if read_scope(fact) else view.sources([fact.root]).get(fact.root, ())
    return any(is_in_scope(each, scope) for each in [it for it in events if not it.retired] or [fact])


def _find_facts(view: ReadView, entities: Sequence[ItemState], relation_kind: str, owner: str | None) -> Numbers:
    """Return the roots of the visible facts with such a relation to the entities, oldest first."""
    columns = view.scope.columns
    roots = np.unique(view.expand([entity.root for entity in entities], "in", [relation_kind]).ends)
    versions = view.scope.visible_versions(roots)
    is_included = columns.column("kind")[versions] == columns.codes.get("Fact", -1)
    # A model takes the lines of a profile as its own knowledge and instructions. Shared facts are found by search.
    is_included &= ~isin_sorted(versions, view.scope.shared.granted)
    if owner is not None:
        is_included &= view.scope.read_column("owner", versions) == columns.codes.get(owner, -1)
    facts: Numbers = roots[is_included]
    return facts


def _remove_hearsay(view: ReadView, facts: Numbers) -> Numbers:
    """Return the facts without those that only other people than their owner have told. One message of each author is
    read."""
    steps = view.expand(facts, "out", ["DERIVED_FROM"])
    authors = view.scope.columns.column("author")[steps.ends]
    codes, rows = np.unique(authors, return_index=True)
    samples = view.last_known_items(steps.ends[rows[codes > 0]].tolist())
    is_hearsay = np.isin(authors, view.scope.columns.column("author")[[it.root for it in samples if is_from_other(it)]])
    own: Numbers = facts[~np.isin(facts, np.setdiff1d(steps.origins[is_hearsay], steps.origins[~is_hearsay]))]
    return own


def _find_sources(view: ReadView, facts: Numbers) -> Mapping[int, Sequence[tuple[int, int]]]:
    """Return for each fact when it was told, each time with the row of the relation to the source. Provenance also
    leads to forgotten sources, which a profile doesn't quote."""
    steps = view.expand(facts, "out", ["DERIVED_FROM"])
    versions = view.scope.visible_versions(steps.ends)
    times = view.scope.columns.column("valid_from")[versions]
    sources: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
    for fact, time, row in np.stack([steps.origins, times, steps.rows], axis=1)[versions > 0].tolist():
        sources[fact].append((time, row))
    return sources


def _create_candidate(
    view: ReadView, fact: ItemState, is_subject: bool, sources: Sequence[tuple[int, int]]
) -> Candidate:
    told_at = max((time for time, _ in sources), default=fact.valid_from)
    happened_at = _read_time(fact, "happened_from") if fact.properties.get("category") == "event" else None
    has_catalog_predicate = fact.properties.get("predicate") in view.catalog.predicates
    time = told_at if happened_at is None else happened_at
    return Candidate(fact, is_subject, len(sources), has_catalog_predicate, time)


def _is_past_plan(view: ReadView, fact: ItemState) -> bool:
    end, now = _read_time(fact, "happened_to"), view.scope.valid_at
    return fact.properties.get("category") == "plan" and end is not None and now is not None and end <= now


def _create_line(
    view: ReadView, choice: Choice, sources: Sequence[tuple[int, int]], doubts: Sequence[Doubt]
) -> ProfileLine:
    candidate, max_characters = choice.candidate, view.limits.profile_line_characters
    source = view.relations([max(sources)[1]])[0] if sources else None
    text = " ".join(clean_text(candidate.text_of("text")).text.split())
    if len(text) > max_characters:
        text = f"{text[: max_characters - 1].rstrip()}…"
    when = ""
    if choice.section in (Section.RECENT, Section.PLANS):
        offset = utc_offset(view.last_known_items([source.target])[0]) if source else 0
        when = _describe_time(candidate, offset)
    fact = candidate.fact
    is_corrected = fact.version > 1 and view.items([fact.root])[0].properties.get("text") != fact.properties.get("text")
    return ProfileLine(
        choice.section, choice.is_essential, text, when, fact, source, doubts, is_corrected or not source
    )


def _describe_time(candidate: Candidate, offset: int) -> str:
    """Return the speaker's days on which something happens, or else the day on which it was said; nothing if the
    text of the fact has the time already."""
    start, end = (_read_time(candidate.fact, name) for name in ("happened_from", "happened_to"))
    if start is None:
        return f"said {to_local(candidate.time, offset).date()}"
    first, last = (to_local(time, offset).date() for time in (start, start if end is None else end - 1))
    if str(first.year) in candidate.text_of("text").replace(candidate.text_of("object"), ""):
        return ""
    return f"{first} to {last}" if first < last else str(first)


def _read_time(fact: ItemState, name: str) -> int | None:
    value = fact.properties.get(name)
    return micros(value) if isinstance(value, datetime) else None
