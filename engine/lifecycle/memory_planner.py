"""Plan the commands for a batch of events: for each a memory that quotes it, the entities it names, and links between
them.

The functions are pure, and the result is the same however events are divided into batches: what one event of a batch
introduces, such as a name, is available to the next as if it had been read from the tenant.
"""

from collections import defaultdict

from engine.lifecycle.batch import Batch, EventPlan, PendingEvent, StepContext, event_text
from engine.limits import Limits
from engine.model.commands import Link, NameEntity, Remember, Time
from engine.model.local_time import known_from, local_time, utc_offset
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.text.analyzer import compose
from engine.text.control_characters import remove_control_characters
from engine.text.entity_patterns import MAX_NAME_LENGTH, find_mentions
from engine.text.gazetteer import (
    BLOCKED,
    ORGANIZATION,
    EntityRef,
    Gazetteer,
    Lexicon,
    external_key,
    find_entities,
    fold_name,
    is_ordinary_word,
)
from engine.text.nicknames import find_first_name
from engine.text.roles import ROLE_NAMES, read_role
from engine.text.time_expressions import TimeSpan, find_time_expressions
from memql.types.values import instant

_GENERIC_AUTHORS = frozenset(
    [*ROLE_NAMES, *"me you i visitor guest customer client caller unknown anonymous none null n/a".split()]
)
"""Names of authors that name nobody."""
_MIN_ACCOUNT_DIGITS = 3
"""Digits from which an author in one word is an account number."""
_MIN_FIRST_NAME = 3
"""Letters from which a first name becomes an alias."""


def plan_memories(context: StepContext, batch: Batch) -> None:
    """Plan the commands for each pending event, in order, and find the entities that the remembered ones name."""
    state = context.state
    planner = _BatchPlanner(state.gazetteer, dict(state.last_memories), context.tenant.limits)
    pending = {pending.event.id: pending for pending in batch.pending}
    batch.plans = [
        planner.plan_event(pending[event.id]) if event.id in pending else planner.plan_remembered(event)
        for event in batch.events
        if event.id in pending or event.id in batch.remembered
    ]


class _BatchPlanner:
    """Plans events one after the other, and remembers the names and memories that the earlier ones introduced."""

    def __init__(self, gazetteer: Gazetteer, last_memories: dict[int, str], limits: Limits) -> None:
        self._gazetteer = gazetteer
        self._last_memories = last_memories
        self._limits = limits
        self._new_names: defaultdict[tuple[str, str], Lexicon] = defaultdict(Lexicon)

    def plan_event(self, pending: PendingEvent) -> EventPlan:
        event, valid_from = pending.event, instant(known_from(pending.event))
        links = [Link(kind="DERIVED_FROM", target=event.id, valid_from=valid_from)]
        linker = _EntityLinker(event, self._lexicons(event), self._limits)
        if not pending.without_links:
            if previous := self._last_memories.get(event.stream):
                target = ItemReference(key=previous, kind="Memory")
                links.append(Link(kind="FOLLOWS", target=target, valid_from=valid_from))
            links += [
                Link(kind="MENTIONS", target=entity.reference, valid_from=valid_from)
                for entity in linker.find_entities()
            ]
            links += [
                Link(kind="SIMILAR_TO", target=memory.reference, weight=memory.weight, valid_from=valid_from)
                for memory in pending.similar
            ]
        self._last_memories[event.stream] = event.id
        memory = _remember_command(pending, tuple(links), valid_from)
        return EventPlan(event, tuple(linker.commands), memory, linker.names)

    def plan_remembered(self, event: ItemState) -> EventPlan:
        """Plan an event that has a memory already, but perhaps not all of its facts."""
        linker = _EntityLinker(event, self._lexicons(event), self._limits)
        linker.find_entities()
        return EventPlan(event, tuple(linker.commands), None, linker.names)

    def _lexicons(self, event: ItemState) -> tuple[Lexicon, Lexicon, Lexicon, Lexicon]:
        """Return the names that an event can refer to, those of its owner first. Each is followed by the names that
        this batch adds."""
        own, shared = self._gazetteer.lexicons(event.owner, event.domain)
        return own, self._new_names[event.owner, event.domain], shared, self._new_names["", ORGANIZATION]


def _remember_command(pending: PendingEvent, links: tuple[Link, ...], valid_from: Time) -> Remember:
    event = pending.event
    happened = _find_time(remove_control_characters(event_text(event)), local_time(event))
    author, importance = event.properties.get("author"), event.properties.get("importance")
    return Remember(
        text=event_text(event),
        author=author if isinstance(author, str) else None,
        importance=importance if isinstance(importance, float) else None,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=valid_from,
        happened_from=instant(happened.start) if happened else None,
        happened_to=instant(happened.end) if happened else None,
        external_key=event.id,
        properties={"utc_offset": offset} if (offset := utc_offset(event)) else {},
        links=links,
        embedding=pending.embedding,
    )


def _find_time(text: str, moment: Time) -> TimeSpan | None:
    """Return the time of what a text tells, if it names exactly one."""
    times = find_time_expressions(text, moment)
    return times[0].time_span if len(times) == 1 and times[0].relation == "during" else None


class _EntityLinker:
    """Finds the entities that one event mentions, and creates commands for those that don't exist yet."""

    def __init__(self, event: ItemState, lexicons: tuple[Lexicon, Lexicon, Lexicon, Lexicon], limits: Limits) -> None:
        self._event = event
        self._own_names, self._new_names, self._shared_names, self._new_shared_names = lexicons
        self._lexicons = lexicons
        self._limits = limits
        self.commands: list[NameEntity] = []
        self.names: dict[str, EntityRef] = {}
        """The author and the mentioned entities, by their names as written."""

    def find_entities(self) -> list[EntityRef]:
        """Return the entities in the order of their first mention. The author is added before, so that a greeting by
        name finds them."""
        self._add_author()
        text = compose(remove_control_characters(event_text(self._event)))
        known_entities = list(find_entities(text, self._lexicons))
        mentions = [
            (start, text[start:end], entity.name, entity.category)
            if self._may_use_words(entity, text[start:end])
            else (start, text[start:end], text[start:end], None)
            for start, end, entity in known_entities
        ]
        # A part of a known name isn't a name of its own: no TOM in TOM OKAFOR.
        mentions += [
            (mention.start, mention.name, mention.name, mention.category)
            for mention in find_mentions(text)
            if not any(
                start <= mention.start and mention.start + len(mention.name) <= end for start, end, _ in known_entities
            )
        ]
        unique: dict[tuple[str | None, str | None], EntityRef] = {}
        for _, written_name, name, category in sorted(mentions, key=lambda mention: mention[0]):
            if len(unique) >= self._limits.mentions_per_memory:
                break
            if entity := self._resolve_entity(name, category):
                self.names.setdefault(written_name, entity)
                unique.setdefault((entity.id, entity.key), entity)
        return list(unique.values())

    def _may_use_words(self, entity: EntityRef, written_name: str) -> bool:
        """Return whether the entity's name and category may appear in what is derived from the event. A private item
        takes no words from an item of somebody else, who could otherwise write into its owner's prompts."""
        is_own = entity in (self._own_names.get(written_name), self._new_names.get(written_name))
        return is_own or self._event.domain == ORGANIZATION or entity.named_by == self._event.owner

    def _add_author(self) -> None:
        author, role = self._event.properties.get("author"), self._event.properties.get("role")
        if not isinstance(author, str) or fold_name(author) in _GENERIC_AUTHORS:
            return
        parts = author.split()
        if len(parts) == 1 and sum(map(str.isdigit, author)) >= _MIN_ACCOUNT_DIGITS:
            return
        is_agent = read_role(role) != "user"
        first_name = find_first_name(author)
        has_alias = (
            len(parts) > 1 and not is_agent and len(first_name) >= _MIN_FIRST_NAME and not is_ordinary_word(first_name)
        )
        aliases = (
            (first_name,) if has_alias and all(lexicon.get(first_name) is None for lexicon in self._lexicons) else ()
        )
        if entity := self._resolve_entity(author, "agent" if is_agent else "person", aliases):
            self.names[author] = entity

    def _resolve_entity(self, name: str, category: str | None, aliases: tuple[str, ...] = ()) -> EntityRef | None:
        """Return the entity of that name in the domain of the event, and create it if needed. Return None if it may not
        be mentioned."""
        event = self._event
        for lexicon in (self._own_names, self._new_names):
            if entity := lexicon.get(name):
                return None if entity is BLOCKED else entity
        shared_entity = self._shared_names.get(name) or self._new_shared_names.get(name)
        if shared_entity is not None and event.domain == ORGANIZATION:
            return None if shared_entity is BLOCKED else shared_entity
        if shared_entity is BLOCKED:  # Whoever forgets a name of the organization doesn't decide that for others.
            shared_entity = None
        if shared_entity is not None and self._may_use_words(shared_entity, name):
            # It was found by an alias, but is created here under its own name.
            if fold_name(shared_entity.name) != fold_name(name):
                return self._resolve_entity(shared_entity.name, shared_entity.category)
            name, category = shared_entity.name, shared_entity.category
        key = external_key(name, event.domain)
        if not 0 < len(fold_name(name)) <= MAX_NAME_LENGTH or len(key) > self._limits.name_characters:
            return None
        valid_from = instant(known_from(event))
        links = [Link(kind="DERIVED_FROM", target=event.id, valid_from=valid_from)]
        if shared_entity is not None:
            links.append(Link(kind="SAME_AS", target=shared_entity.reference, valid_from=valid_from))
        command = NameEntity(
            name=name,
            category=category,
            aliases=aliases or None,
            owner=event.owner,
            domain=event.domain,  # type: ignore[arg-type]
            valid_from=valid_from,
            external_key=key,
            links=tuple(links),
        )
        self.commands.append(command)
        entity = EntityRef(command.name, key=key, category=category, named_by=event.owner)
        for lexicon in (self._new_names, *((self._new_shared_names,) if event.domain == ORGANIZATION else ())):
            for alias in (command.name, *aliases):
                lexicon.add(alias, entity)
        return entity
