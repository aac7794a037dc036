"""Plan the commands for the facts that an event tells, and for the entities that they are about.

A fact that was once derived from an event is never derived from it again: somebody may have corrected or forgotten it.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

from engine.database.write.decide.fact_text import describe_fact
from engine.memory.lifecycle.batch import RecordedFact
from engine.memory.lifecycle.planning.entity_linker import EntityLinker
from engine.memory.lifecycle.proposals.proposal_writer import to_input
from engine.memory.llm.findings import ModelFact, Source
from engine.model.commands import Link, Propose, RememberFact
from engine.model.item_names import normalize_name
from engine.model.local_time import known_from, known_until
from engine.model.state import ItemState
from engine.text.english import read_words
from engine.text.fact_extractor import EntityDescription, ExtractedFact
from engine.text.gazetteer import EntityRef
from engine.text.speakers import find_speaker, is_unnamed_speaker
from memql.catalog.kinds import MODEL_LABELS, PINNED
from memql.catalog.predicates import OPPOSITES, PREDICATES
from memql.types.values import Value, instant

DOUBTFUL_CATEGORY = "doubtful_fact"

_PRONOUNS = read_words("words.fact_planner.pronouns")


@dataclass(frozen=True, slots=True)
class _ResolvedFact:
    fact: ExtractedFact
    subject: EntityRef
    object_entity: EntityRef | None


class FactPlanner:
    """Plans the facts of one event. `rejections` counts those that are left out, by reason."""

    def __init__(self, event: ItemState, linker: EntityLinker, rejections: Counter[str]) -> None:
        self._event, self._linker, self._rejections = event, linker, rejections
        self._resolved: list[_ResolvedFact] = []
        self._doubtful: list[_ResolvedFact] = []

    def resolve_entities(
        self, facts: Sequence[ExtractedFact], recorded: Sequence[RecordedFact], *, has_memory: bool
    ) -> list[EntityRef]:
        """Find or create the entities of the facts, and return them without the speaker's. Relations come first, since
        they say who is meant by a name.

        Facts that are `recorded` get no command. They are still resolved for an event without a memory, whose commands
        were interrupted: the others need their entities."""
        facts = [fact for fact in facts if self._begins_in_time(fact)]
        new_facts = [fact for fact in facts if not self._is_recorded(fact, recorded)]
        numbered = enumerate(new_facts if has_memory else facts)
        resolved = {
            number: result
            for number, fact in sorted(numbered, key=lambda entry: not _introduces_somebody(entry[1]))
            if (result := self._resolve(fact))
        }
        certain = [resolved[number] for number in sorted(resolved) if not _read_doubt(resolved[number].fact)]
        self._resolved = [each for each in certain if each.fact in new_facts]
        self._doubtful = [each for each in resolved.values() if _read_doubt(each.fact) and each.fact in new_facts]
        speaker = find_speaker(self._event)
        subjects = [each.subject for each in certain if each.fact.subject != speaker]
        return [*subjects, *(each.object_entity for each in certain if each.object_entity)]

    def create_commands(self) -> tuple[RememberFact, ...]:
        """Return the commands. Call it once the names in the text are entities."""
        commands = []
        for each in self._resolved:
            fact = each.fact
            if self._linker.is_hearsay(each.subject):  # It must not end what the user has said.
                fact = replace(fact, exclusivity="uncertain" if _may_replace(fact) else fact.exclusivity, ends=())
            object_entity = each.object_entity or (self._linker.find(fact.object) if fact.names_entity else None)
            if object_entity and object_entity.identity == each.subject.identity:
                if fact.predicate != "named" or not is_unnamed_speaker(fact.subject):
                    continue  # "I'm Ada" says nothing about Ada
                object_entity = None
            commands.append(_create_command(self._event, replace(each, fact=fact, object_entity=object_entity)))
        return tuple(commands)

    def create_proposals(self) -> tuple[Propose, ...]:
        """Return the proposals of the facts that have failed a soft check."""
        return tuple(_create_proposal(self._event, each) for each in self._doubtful)

    def _begins_in_time(self, fact: ExtractedFact) -> bool:
        """Return whether a fact begins before its event ends."""
        return fact.valid_from is None or fact.valid_from < self._event.valid_to

    def _is_recorded(self, fact: ExtractedFact, recorded: Sequence[RecordedFact]) -> bool:
        """Return whether the event has a fact that says the same, also in more or fewer words: another method may have
        found it. The subject isn't compared, since its name may have become that of another entity."""
        entity = self._linker.find(fact.object) if recorded else None
        objects = [
            set(normalize_name(text).split()) - _PRONOUNS for text in (fact.object, *([entity.name] if entity else []))
        ]
        return any(
            (each.predicate, each.is_negated) == (fact.predicate, fact.negated)
            and (each.qualifier == (fact.qualifier or "") or (not each.qualifier and fact.exclusivity == "single"))
            and any(words <= each.object_words or each.object_words <= words for words in objects)
            for each in recorded
        )

    def _resolve(self, fact: ExtractedFact) -> _ResolvedFact | None:
        subject = self._linker.resolve(fact.subject_entity or EntityDescription(fact.subject))
        if subject is None:
            self._rejections["entity"] += 1
            return None
        if _read_doubt(fact):  # It names and introduces nobody.
            return _ResolvedFact(fact, subject, self._linker.find(fact.object) if fact.object_entity else None)
        if fact.predicate == "named" and is_unnamed_speaker(fact.subject) and not fact.negated:
            self._linker.name_speaker(subject, fact.object)
            return _ResolvedFact(fact, subject, None)
        if _introduces_somebody(fact):
            person = fact.object_entity or EntityDescription(
                fact.object, "animal" if fact.predicate == "pet" else "person"
            )
            return _ResolvedFact(
                fact, subject, self._linker.resolve_relative(person, fact.subject, fact.qualifier or "")
            )
        return _ResolvedFact(fact, subject, self._linker.resolve(fact.object_entity) if fact.object_entity else None)


def _introduces_somebody(fact: ExtractedFact) -> bool:
    """Return whether a fact gives the name of somebody's sister, friend or dog."""
    is_relationship = fact.predicate in PREDICATES and PREDICATES[fact.predicate].category == "relationship"
    return is_relationship and bool(fact.qualifier and (fact.object_entity or fact.names_entity)) and not fact.negated


def _may_replace(fact: ExtractedFact) -> bool:
    is_functional = fact.predicate in PREDICATES and PREDICATES[fact.predicate].is_functional
    is_exclusive = fact.exclusivity in ("single", "new_holder") or (is_functional and fact.exclusivity is None)
    return is_exclusive or fact.negated or fact.predicate in OPPOSITES


def _read_doubt(fact: ExtractedFact) -> str:
    return fact.doubt if isinstance(fact, ModelFact) else ""


def _create_proposal(event: ItemState, resolved: _ResolvedFact) -> Propose:
    fact = resolved.fact
    assert isinstance(fact, ModelFact)
    # Once a person has accepted it, it ends other facts as its predicate says.
    confirmed = replace(fact, exclusivity=None) if fact.exclusivity == "uncertain" else fact
    command = _create_command(event, replace(resolved, fact=confirmed))
    claim = sha256(f"{fact.predicate} {normalize_name(fact.object)}".encode()).hexdigest()[:8]
    sources = (Source(event.id, (fact.start, fact.end)), *fact.other_sources)
    return Propose(
        text=f"“{command.text}” {fact.doubt}",
        command=RememberFact.__name__,
        input=to_input(command),
        category=DOUBTFUL_CATEGORY,
        owner=event.owner,
        domain=command.domain,
        valid_to=known_until(event),
        external_key=f"{event.id}/{fact.start}/{claim}",
        links=tuple(source.create_link() for source in sources),
    )


def _create_command(event: ItemState, resolved: _ResolvedFact) -> RememberFact:
    fact, subject, object_entity = resolved.fact, resolved.subject, resolved.object_entity
    start = event.valid_from if fact.valid_from is None else fact.valid_from
    valid_from = instant(known_from(event) if start == event.valid_from else start)
    happened_from, happened_to, valid_to = (
        None if time is None else instant(time) for time in (fact.happened_from, fact.happened_to, fact.valid_to)
    )
    asserted_at = instant(known_from(event) if fact.asserted_at is None else fact.asserted_at)
    other_sources = fact.other_sources if isinstance(fact, ModelFact) else ()
    source = Link(
        kind="DERIVED_FROM",
        target=event.id,
        valid_from=min(valid_from, instant(known_from(event))),
        properties={"start": fact.start, "end": fact.end, "asserted_at": asserted_at}
        | ({"essential": True} if other_sources else {}),
    )
    details: Mapping[str, Value] = {
        "category": fact.category,
        "tense": fact.tense,
        "exclusivity": fact.exclusivity,
        PINNED: fact.is_pinned,
        MODEL_LABELS: [*fact.labels] if isinstance(fact, ModelFact) else None,
    }
    unpinned = {PINNED: False} if fact.is_unpinned else {}
    # The object is the entity's name whichever of its names the text has, so that facts about it can be compared.
    is_name = object_entity is not None and (fact.object_entity is None or fact.object_entity.name == fact.object)
    command = RememberFact(
        subject=subject.reference,
        predicate=fact.predicate,
        object="" if is_name else fact.object,
        object_entity=object_entity.reference if object_entity else None,
        qualifier=fact.qualifier,
        negated=fact.negated,
        confidence=fact.confidence,
        happened_from=happened_from,
        happened_to=happened_to,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=valid_from,
        valid_to=min(filter(None, (valid_to, known_until(event))), default=None),
        properties={name: value for name, value in details.items() if value} | unpinned,
        links=(source, *(each.create_link(source.valid_from) for each in other_sources)),
        ends=fact.ends,
    )
    # A name that another event told would stay in this fact after that event was erased.
    subject_name = f"T{fact.subject[1:]}" if fact.subject.startswith("the ") else fact.subject
    is_described = is_unnamed_speaker(fact.subject) or "'s " in fact.subject
    object_text = object_entity.name if object_entity and is_name else fact.object
    text = fact.text or describe_fact(subject_name if is_described else subject.name, command, object_text)
    return command.model_copy(update={"text": text})
