"""Read what a language model is told beside new events: the tenant's instructions and kinds, and the facts,
entities, goals and tasks that the events may be about."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import zip_longest

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.facts.model_entries import read_known_amounts, read_known_plans
from engine.memory.lifecycle.facts.noted_facts import find_noted_facts
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.lifecycle.proposals.work_proposals import read_open_work
from engine.memory.llm.background import (
    MAX_KNOWN_ENTITIES,
    MAX_KNOWN_FACTS,
    MAX_KNOWN_WORK,
    Background,
    KnownEntity,
    KnownFact,
)
from engine.memory.llm.grounding import find_stems
from engine.memory.reads.model_view import withhold_hidden
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import NEVER, ItemState
from engine.runtime.refusals import RefusedError
from engine.text.event_text import read_content
from engine.text.gazetteer import ORGANIZATION
from memql.errors import Refusal

INSTRUCTIONS = GroupKey(CONSOLIDATION_ID, "agent")
"""The owner and domain of the memories that are a tenant's instructions. Only administrators write for this owner."""
MAX_INSTRUCTION_CHARACTERS = 4_000
_MAX_CANDIDATES = 2_000
"""The newest facts or entities of an owner and domain, whose words are compared. Similarity finds older ones too."""
_MAX_CHARACTERS = 1_000
"""Length up to which a fact is shown, and to which an event is embedded."""
_SIMILAR_MEMORIES, _MAX_ALIASES = 8, 5
"""Memories whose facts are candidates for each event, and other names that are shown for each entity."""


def read_instructions(view: ReadView) -> Background:
    """Return the part of the background that all events of a tenant have."""
    kinds = {name: kind.description for name, kind in view.catalog.kinds.items() if kind.is_declared}
    memories = view.items(group_versions(view, INSTRUCTIONS, "Memory").tolist())
    text = "\n".join(str(memory.properties["text"]) for memory in memories if memory.valid_to == NEVER)
    return Background([text[:MAX_INSTRUCTION_CHARACTERS]] if text else (), kinds)


def read_background(view: ReadView, events: Sequence[ItemState]) -> Background:
    """Return the background of new events that have one owner and domain."""
    key, tenant = GroupKey(events[0].owner, events[0].domain), read_instructions(view)  # type: ignore[arg-type]
    stems = find_stems(" ".join(map(read_content, events)))
    tracks_plans = bool(view.limits.tracking) and key.domain != ORGANIZATION and events[0].valid_to == NEVER
    facts, work = _choose_facts(view, key, events, stems), read_open_work(view, key, tracks_plans=tracks_plans)
    plans, amounts = list(read_known_plans(view, key, events)), list(read_known_amounts(view, key, events))
    return Background(
        tenant.instructions,
        tenant.kinds,
        [KnownFact(it.id, _read(it, "text"), _read(it, "predicate"), _read(it, "qualifier")) for it in facts],
        _choose_entities(withhold_hidden(replace(view, scope=view.scope.for_owner(key.owner))), key, facts, stems),
        _interleave(_rank_by_words({each: each.title for each in work}, stems), work)[:MAX_KNOWN_WORK],
        _interleave(_rank_by_words({each: each.title for each in plans}, stems), plans)[:MAX_KNOWN_WORK],
        _interleave(_rank_by_words({each: each.text for each in amounts}, stems), amounts)[:MAX_KNOWN_WORK],
        tracks_plans,
    )


def _list_earlier_facts(view: ReadView, key: GroupKey, events: Sequence[ItemState]) -> Numbers:
    """Return the facts that were known when the events came. The parser may have read these and later ones already:
    what it has added is left out, and what it has ended is not."""
    columns, versions = view.scope.columns, group_versions(view, key, "Fact")
    column, (time, first) = columns.column, min((event.valid_from, event.root) for event in events)
    roots, last_time = column("root")[versions], max(event.valid_from for event in events)
    steps = view.expand(roots[roots > first][:_MAX_CANDIDATES], "out", ["DERIVED_FROM"])
    is_told = column("kind")[steps.ends] == columns.codes["Event"]
    is_earlier = (steps.ends < first) | (column("valid_from")[steps.ends] < time)
    later = np.setdiff1d(steps.origins[is_told], steps.origins[is_told & is_earlier])
    memories = [memory.root for event in events if (memory := find_memory(view, event))]
    ended = view.expand([*later.tolist(), *memories], "out", ["SUPERSEDES"]).ends
    is_open = (column("valid_to")[versions] > time) | np.isin(roots, ended)
    # What is announced for the future may be called off.
    has_begun = (column("valid_from")[versions] <= last_time) | (roots < first) | np.isin(roots, steps.origins)
    earlier: Numbers = versions[is_open & has_begun & ~np.isin(roots, later)]
    return earlier


def _choose_facts(view: ReadView, key: GroupKey, events: Sequence[ItemState], stems: set[str]) -> list[ItemState]:
    """Return facts that the events may change. Five rankings take turns: by shared words, by the similarity of
    their messages and of the notes on these, those with one object at a time, and the newest."""
    column, versions = view.scope.columns.column, _list_earlier_facts(view, key, events)
    newest = view.items(versions[-_MAX_CANDIDATES:][::-1].tolist())
    by_root = dict(zip(column("root")[versions].tolist(), versions.tolist(), strict=True))
    vectors = _embed(view, events) if len(versions) > MAX_KNOWN_FACTS else None
    similar = [] if vectors is None else _find_similar_facts(view, key, vectors, list(by_root))
    noted = [] if vectors is None else find_noted_facts(view, key.owner, vectors)
    functional = {name for name, predicate in view.catalog.predicates.items() if predicate.is_functional}
    ranking = _interleave(
        _rank_by_words({fact.dense: _read(fact, "text") for fact in newest}, stems),
        [by_root[root] for root in similar if root in by_root],
        [by_root[root] for root in noted if root in by_root],
        [fact.dense for fact in newest if _read(fact, "predicate") in functional],
        [fact.dense for fact in newest],
    )
    facts = view.items(sorted(ranking[:MAX_KNOWN_FACTS]))
    return [fact for fact in facts if len(_read(fact, "text")) <= _MAX_CHARACTERS]


def _embed(view: ReadView, events: Sequence[ItemState]) -> UnitVectors | None:
    """Return the vectors of events; None if there are none now, and the other rankings have to do."""
    vectors = (
        view.embedder.embed([read_content(event)[:_MAX_CHARACTERS] for event in events]) if view.embedder else None
    )
    return None if isinstance(vectors, Refusal) else vectors


def _find_similar_facts(view: ReadView, key: GroupKey, vectors: UnitVectors, facts: Sequence[int]) -> list[int]:
    """Return the roots of what was derived from the messages that are most similar to the events, among those that
    tell these facts. Facts have no vectors, so the memories of their messages stand for them."""
    assert view.embedder
    try:
        sources = view.expand(facts, "out", ["DERIVED_FROM"])
        derived = view.expand(np.unique(sources.ends), "in", ["DERIVED_FROM"])
    except RefusedError:
        return []  # The other rankings remain.
    roots, memories = view.scope.columns.column("root"), group_versions(view, key, "Memory")
    mask = np.zeros(view.scope.count, np.bool_)
    is_derived = np.isin(roots[memories], derived.ends)
    mask[memories[is_derived]] = True
    hits = view.stores.vectors.find_similar(
        view.embedder.model, vectors, mask=mask, min_cosine=0.0, limit=_SIMILAR_MEMORIES
    )
    scored = sorted((-cosine, dense) for each in hits for dense, cosine in zip(*each, strict=True))
    best = list(dict.fromkeys(roots[dense] for _, dense in scored))[:MAX_KNOWN_FACTS]
    messages = (message for memory in best for message in derived.origins[derived.ends == memory])
    return [root for message in messages for root in derived.ends[derived.origins == message].tolist()]


def _choose_entities(view: ReadView, key: GroupKey, facts: Sequence[ItemState], stems: set[str]) -> list[KnownEntity]:
    """Return the entities whose names share words with the events, in turns with those of the chosen facts."""
    versions = group_versions(view, key, "Entity")
    versions = versions[view.scope.columns.column("valid_to")[versions] == NEVER]
    ends = view.expand([fact.root for fact in facts], "out", ["SUBJECT", "OBJECT"]).ends
    of_facts = versions[np.isin(view.scope.columns.column("root")[versions], ends)]
    entities = map(_describe_entity, view.items(versions[-_MAX_CANDIDATES:].tolist()))
    named = _rank_by_words({each: " ".join([each.name, *each.aliases]) for each in entities}, stems)
    return _interleave(named, list(map(_describe_entity, view.items(of_facts.tolist()))))[:MAX_KNOWN_ENTITIES]


def _rank_by_words[Known](texts: dict[Known, str], stems: set[str]) -> list[Known]:
    """Return those whose texts have some of the stems, the best first. A stem counts less if many have it."""
    shared = {known: find_stems(text) & stems for known, text in texts.items()}
    counts = Counter(stem for each in shared.values() for stem in each)
    return sorted(filter(shared.get, shared), key=lambda known: -sum(1 / counts[it] for it in sorted(shared[known])))


def _interleave[Known](*rankings: Sequence[Known]) -> list[Known]:
    return list(dict.fromkeys(each for row in zip_longest(*rankings) for each in row if each is not None))


def _describe_entity(entity: ItemState) -> KnownEntity:
    aliases = entity.properties.get("aliases")
    names = tuple(map(str, aliases[:_MAX_ALIASES])) if isinstance(aliases, list) else ()
    return KnownEntity(entity.id, _read(entity, "name"), _read(entity, "category"), names)


def _read(item: ItemState, name: str) -> str:
    return str(item.properties.get(name) or "")
