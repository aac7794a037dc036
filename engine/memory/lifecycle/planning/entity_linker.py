"""Find the entities that an event means, and plan the commands that create or complete them.

The result is the same however events are divided into batches: what one event of a batch introduces, such as a name, is
available to the next as if it had been read from the tenant.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from engine.limits import Limits
from engine.memory.lifecycle.entities.entity_names import read_plain_text
from engine.memory.profiles.own_profile import choose_own_entities
from engine.model.commands import Command, Curate, Link, NameEntity, Relate, ReviseItem
from engine.model.documents import is_section
from engine.model.local_time import known_from
from engine.model.state import ItemState
from engine.text.document_names import find_document_names
from engine.text.english.names import SYSTEM_WORDS
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.entity_patterns import MAX_NAME_LENGTH, EntityMention
from engine.text.fact_extractor import EntityDescription
from engine.text.gazetteer import (
    BLOCKED,
    ORGANIZATION,
    EntityRef,
    Gazetteer,
    Lexicon,
    external_key,
    find_entities,
    fold_for_lookup,
    fold_name,
    is_ordinary_word,
)
from engine.text.names.features import Dictionary
from engine.text.nicknames import find_first_name, strip_title
from engine.text.speakers import (
    find_author_name,
    find_speaker,
    is_from_other,
    is_from_owner,
    is_from_person,
    is_unnamed_speaker,
)
from memql.types.values import Value, instant

_MIN_FIRST_NAME = 3
"""Letters from which a first name becomes an alias."""
_SECTION_MENTIONS_FACTOR = 4
"""A section may have so many times `limits.mentions_per_memory`: its names lead to other documents."""
_STATEMENT = "// what an event says about an entity"


class BatchNames:
    """The names of a tenant, with those that the events of one batch add or change."""

    def __init__(self, gazetteer: Gazetteer, dictionary: Dictionary | None = None) -> None:
        self.dictionary = dictionary
        self._gazetteer = gazetteer
        self._new_names: defaultdict[tuple[str, str], Lexicon] = defaultdict(Lexicon)
        self._changes: dict[tuple[str | None, ...], EntityRef] = {}

    def lexicons(self, event: ItemState) -> tuple[Lexicon, Lexicon, Lexicon, Lexicon]:
        """Return the names that an event can refer to, those of its owner first. Each is followed by the names that
        this batch adds."""
        own, shared = self._gazetteer.lexicons(event.owner, event.domain)
        return own, self._new_names[event.owner, event.domain], shared, self._new_names["", ORGANIZATION]

    def find_all(self, name: str, lexicons: Sequence[Lexicon]) -> list[EntityRef]:
        """Return the entities with that name or alias, as the batch has left them."""
        entities = (self.update(entity) for lexicon in lexicons for entity in lexicon.get_all(name))
        return list(dict.fromkeys(entities))

    def update(self, entity: EntityRef) -> EntityRef:
        return self._changes.get(entity.identity, entity)

    def add(self, entity: EntityRef, event: ItemState) -> None:
        """Add an entity that an event creates or changes."""
        self._changes[entity.identity] = entity
        for scope in {(event.owner, event.domain), *([("", ORGANIZATION)] if event.domain == ORGANIZATION else [])}:
            for name in (entity.name, *entity.aliases):
                self._new_names[scope].add(name, entity)


class EntityLinker:
    """Finds the entities of one event. `commands` create those that don't exist yet. `own_names` are those under
    which its owner has spoken, the latest first."""

    def __init__(self, event: ItemState, names: BatchNames, limits: Limits, own_names: Sequence[str] = ()) -> None:
        self._own_names = own_names if own_names and is_from_owner(event) else ()
        self._absent_names = own_names if own_names and is_from_other(event) else ()
        self._event, self._names, self._limits = event, names, limits
        self._lexicons = names.lexicons(event)
        self._usable = self._lexicons if event.domain == ORGANIZATION else self._lexicons[:2]
        """The names of the entities that are in the domain of the event."""
        self._speaker = find_speaker(event) or ""
        self._meant: dict[str, EntityRef] = {}
        """Whom the event means by each name, folded. Others may have it too."""
        self.max_mentions = limits.mentions_per_memory * (_SECTION_MENTIONS_FACTOR if is_section(event) else 1)
        self.commands: list[Command] = []
        self.names: dict[str, EntityRef] = {}
        """The author and the mentioned entities, by their names as written."""
        if own_entities := choose_own_entities(self._own_names, self._find_all):
            self._add_owner(own_entities[0])
        else:
            self._add_author()

    # Mentions

    def link_mentions(self, new_names: Sequence[EntityMention]) -> list[EntityRef]:
        """Return the entities that the text names, in the order of their first mention."""
        text = read_plain_text(self._event)
        if is_section(self._event):
            longer_names = (mention.name for mention in new_names)
            known_entities = list(find_document_names(text, self._lexicons, self._names.dictionary, longer_names))
        else:
            known_entities = list(find_entities(text, self._lexicons, self._names.dictionary))
        categories = {mention.name: mention.category for mention in new_names}
        mentions = [
            (start, written, self._name_to_use(entity, written), categories.get(written))
            for start, end, entity in known_entities
            for written in [text[start:end]]
        ]
        # A part of a known name isn't a name of its own: no TOM in TOM OKAFOR.
        mentions += [
            (mention.start, mention.name, mention.name, mention.category)
            for mention in new_names
            if not any(
                start <= mention.start and mention.start + len(mention.name) <= end for start, end, _ in known_entities
            )
        ]
        unique: dict[tuple[str | None, ...], EntityRef] = {}
        for _, written_name, name, category in sorted(mentions, key=lambda mention: mention[0]):
            if len(unique) >= self.max_mentions:
                break
            if entity := self._find_or_create(name, category):
                # The first mention of a person may not show that it is one.
                is_clear = category == "person" or (is_section(self._event) and category in ("organization", "place"))
                is_clearer = entity.category is None or (entity.category == "thing" and is_clear)
                entity = self._set_category(entity, category) if is_clearer else entity
                self.names.setdefault(written_name, entity)
                self._meant.setdefault(fold_for_lookup(written_name), entity)
                unique.setdefault(entity.identity, entity)
        return list(unique.values())

    def link_name(self, mention: EntityMention) -> EntityRef | None:
        """Return the entity of a name, and create it if needed. It gets the name's abbreviation as an alias, unless
        that is an entity already: `propose_aliases` merges the two."""
        entity = self._find_or_create(mention.name, mention.category) if self.max_mentions else None
        if entity and (abbreviation := mention.abbreviation):
            namesakes = self._find_all(abbreviation)
            if not any(it is BLOCKED or it.identity == entity.identity or it.name == abbreviation for it in namesakes):
                entity = self._change(entity, aliases=(*entity.aliases, abbreviation))
            if BLOCKED not in namesakes:
                self._meant[fold_for_lookup(abbreviation)] = entity
        return entity

    def define_abbreviations(self, new_names: Sequence[EntityMention]) -> None:
        """Let the abbreviations that the text defines stand for their names, also in its facts."""
        for mention in [each for each in new_names if each.abbreviation][: self.max_mentions]:
            self.link_name(mention)

    def _find_or_create(self, name: str, category: str | None) -> EntityRef | None:
        return self.find(name, category) if self._find_fitting(name, category) else self._create_new(name, category)

    def _name_to_use(self, entity: EntityRef, written_name: str) -> str:
        """Return the name by which a mentioned entity is looked up in the domain of the event, or created there."""
        is_shared = not self._find_all(written_name)
        return entity.name if is_shared and self._may_use_words(entity) else written_name

    def _may_use_words(self, shared_entity: EntityRef) -> bool:
        """Return whether the name and category of an entity of the organization may appear in what is derived from the
        event. A private item takes no words from an item of somebody else, who could otherwise write into its owner's
        prompts."""
        return self._event.domain == ORGANIZATION or shared_entity.named_by == self._event.owner

    def _add_owner(self, entity: EntityRef) -> None:
        """Let the speaker be the owner's entity. It gets the owner's latest name, and keeps the others as aliases."""
        name, known_names = self._speaker, (entity.name, *entity.aliases)
        entity = self._set_category(entity, "person")
        is_new = fold_for_lookup(name) not in map(fold_for_lookup, known_names)
        if len(name) <= MAX_NAME_LENGTH and name.isprintable() and name != entity.name:
            # A name that somebody has given to the entity stays until the owner has a new one.
            is_outdated = is_new or entity.name in self._own_names
            if name == self._own_names[0] and is_outdated and not is_unnamed_speaker(name):
                aliases = (*(each for each in known_names if each != name), *self._find_free_first_name(name))
                entity = self._change(entity, name=name, aliases=aliases)
            elif is_new:
                entity = self._change(entity, aliases=(*entity.aliases, name))
        self._meant[fold_for_lookup(name)] = entity
        if not is_unnamed_speaker(name):
            self.names[name] = entity

    def _add_author(self) -> None:
        author = find_author_name(self._event)
        if author is None:
            return
        category = "person" if is_from_person(self._event) else "agent"
        if namesakes := self._find_all(author):
            entity = None if namesakes[0] is BLOCKED else self._set_category(_choose_author(namesakes), category)
        else:
            entity = self._create(author, category, self._find_free_first_name(author) if category == "person" else ())
        if entity:
            self.names[author] = self._meant[fold_for_lookup(author)] = entity

    def _find_free_first_name(self, name: str) -> tuple[str, ...]:
        """Return the first name in a full name as an alias, unless it is an ordinary word or somebody else's."""
        first_name = find_first_name(name)
        is_usable = " " in name.strip() and len(first_name) >= _MIN_FIRST_NAME and not is_ordinary_word(first_name)
        return (first_name,) if is_usable and not self._names.find_all(first_name, self._lexicons) else ()

    # The entities of facts

    def find(self, name: str, category: str | None = None) -> EntityRef | None:
        """Return the entity that the event means by a name; None if there is none, or if it isn't clear which."""
        if (entity := self._meant.get(fold_for_lookup(name))) and _can_be(entity, category):
            return self._names.update(entity)
        namesakes = self._find_fitting(name, category)
        if (
            not namesakes
            or namesakes[0] is BLOCKED
            or not all(_can_be(each, namesakes[0].category) for each in namesakes)
        ):
            return None
        if len(namesakes) > 1 and any(each in namesakes for each in self._find_people(name)):
            return None
        is_abbreviation = name.isupper() and all(name in each.aliases for each in namesakes)
        if is_abbreviation and len({each.name for each in namesakes}) > 1:
            return None  # Texts have defined this abbreviation in different ways.
        related = [entity for entity in namesakes if _read_relations(entity)]
        if len(related) < 2:
            return namesakes[0]
        is_role = all(fold_for_lookup(entity.name) != fold_for_lookup(name) for entity in related)
        speakers = self._list_names(self._speaker)
        own = [each for each in related if any(holder in speakers for holder, _ in _read_relations(each))]
        others = [entity for entity in namesakes if entity not in related]
        return own[0] if len(own) == 1 and not is_role else next(iter(others), None)

    def resolve(self, description: EntityDescription) -> EntityRef | None:
        """Return the entity that a fact is about, and create it if needed. Return None if it was forgotten, or if it
        isn't clear which one is meant."""
        name, category = description.name, description.category
        if is_unnamed_speaker(name) and fold_name(name) != fold_name(self._speaker):
            return None
        if category == "thing" and not self._find_all(name):
            variants = (f"{self._speaker}'s {name}", *(f"{name} {word}" for word in SYSTEM_WORDS))
            name = next((variant for variant in variants if self._find_all(variant)), name)
        model = name.rpartition(" ")[2]
        if any(map(str.isdigit, model)) and not self._find_all(name) and self._find_all(model):
            name = model  # A known model number after its maker's name.
        namesakes = self._find_fitting(name, category)
        is_role = "'s " in name and all(fold_name(entity.name) != fold_name(name) for entity in namesakes)
        entity = self.find(name, category)
        if entity is None and (not namesakes or (is_role and namesakes[0] is not BLOCKED)):
            return self._create_new(name, "person" if is_unnamed_speaker(name) else category)
        is_unknown = entity is not None and (
            entity.category in (None, "thing") or (description.is_certain and name != self._speaker)
        )
        return self._set_category(entity, category) if entity and is_unknown else entity

    def resolve_relative(self, description: EntityDescription, holder: str, role: str) -> EntityRef | None:
        """Return somebody's relative, friend or pet. Whoever has the same first name and another relation is somebody
        else. The relation becomes an alias, such as "Ada's sister"."""
        name, category, relation = description.name, description.category, f"{holder}'s {role}"
        described = description.relation or relation
        own_relations = tuple(dict.fromkeys((relation, described)))
        namesakes = [each for each in self._find_all(name) if _can_be(each, category)]
        if BLOCKED in namesakes[:1] or len(described) > MAX_NAME_LENGTH:
            return None
        holders = self._list_names(holder)
        fitting = [
            each
            for each in namesakes
            if any(_is_same_person(*it, other, role) for it in _read_relations(each) for other in holders)
        ]
        fitting += [each for each in namesakes if not _read_relations(each) or " " in name]
        relations = {fold_name(each + described.removeprefix(holder)) for each in holders}
        unnamed = [each for each in self._find_all(described) if fold_name(each.name) in relations]
        entity: EntityRef | None
        if fitting:
            entity = fitting[0]
            aliases = tuple(dict.fromkeys((*entity.aliases, *own_relations)))
            is_guess = entity.is_extracted and category is not None
            entity = self._change(entity, aliases=aliases, category=category if is_guess else entity.category)
        elif unnamed:
            entity = self._change(unnamed[0], name=name, aliases=(*unnamed[0].aliases, *own_relations))
        else:
            aliases = (*self._find_free_first_name(name), *own_relations) if category == "person" else own_relations
            entity = self._create(
                name, category, aliases, key_name=f"{name} ({relation})" if self._find_all(name) else name
            )
        if entity:
            self._meant[fold_for_lookup(name)] = entity
        return entity

    def is_hearsay(self, subject: EntityRef) -> bool:
        """Return whether the subject of a fact is the owner, of whom somebody else speaks."""
        owners = choose_own_entities(self._absent_names, self._find_all)
        return any(each.identity == subject.identity for each in owners)

    def name_speaker(self, entity: EntityRef, name: str) -> None:
        """Give "the user" the name that they tell. The old one stays as an alias, and returns after an erasure."""
        if is_unnamed_speaker(entity.name) and 0 < len(name) <= MAX_NAME_LENGTH and name.isprintable():
            entity = self._change(entity, name=name, aliases=(entity.name, *entity.aliases))
        elif name not in (entity.name, *entity.aliases) and len(name) <= MAX_NAME_LENGTH and name.isprintable():
            entity = self._change(entity, aliases=(*entity.aliases, name))
        self._meant[fold_for_lookup(name)] = entity

    # Commands

    def _find_all(self, name: str) -> list[EntityRef]:
        """Return the entities with a name. "Ann's sister" is also the one whom Ann mentioned under an earlier name."""
        holder, mark, role = name.partition("'s ")
        holders = self._list_names(holder) if mark else (holder,)
        entities = (entity for each in holders for entity in self._names.find_all(each + mark + role, self._usable))
        return list(dict.fromkeys(entities))

    def _find_spelled(self, name: str, lexicons: Sequence[Lexicon]) -> list[EntityRef]:
        return [self._names.update(entity) for lexicon in lexicons if (entity := lexicon.get_by_spelling(name))]

    def _find_fitting(self, name: str, category: str | None) -> list[EntityRef]:
        """Return the entities that a name may mean: also the people with it as a surname, or as their first name."""
        namesakes = [each for each in self._find_all(name) if _can_be(each, category)]
        people = [each for each in self._find_people(name) if _can_be(each, category)]
        if any(each is BLOCKED or fold_name(each.name) == fold_name(name) for each in namesakes):
            people = [each for each in people if _read_relations(each) and all(map(_read_relations, namesakes))]
        elif not namesakes and len(people) < 2:
            surname = fold_for_lookup(strip_title(name))
            people = [
                each for each in people if category == "person" and fold_for_lookup(each.name).endswith(f" {surname}")
            ]
        return list(dict.fromkeys((*namesakes, *people)))

    def _find_people(self, name: str) -> list[EntityRef]:
        """Return the people whose longer name has this one as a part. Mr Vik is not Mrs Vik."""
        word = strip_title(name)
        people = (self._names.update(entity) for lexicon in self._usable for entity in lexicon.get_by_part(word))
        fitting = (each for each in people if word == name or strip_title(each.name) != word)
        return [each for each in dict.fromkeys(fitting) if each.category == "person"]

    def _list_names(self, person: str) -> Sequence[str]:
        """Return a person's name, and if it is the owner's, their other ones."""
        return (person, *self._own_names) if person in self._own_names else (person,)

    def _set_category(self, entity: EntityRef, category: str | None) -> EntityRef:
        """Give an entity a category, unless somebody has named or changed it."""
        is_guess = category == "thing" and entity.category is not None
        return self._change(entity, category=category) if category and entity.is_extracted and not is_guess else entity

    def _change(self, entity: EntityRef, **values: str | tuple[str, ...] | None) -> EntityRef:
        """Plan a version of an entity that is derived from the event, unless it has these values already."""
        changes: Mapping[str, Value] = {
            name: list(value) if isinstance(value, tuple) else value
            for name, value in values.items()
            if value != getattr(entity, name)
        }
        if not changes:
            return entity
        event = self._event
        reference = entity.reference if entity.id else entity.reference.model_copy(update={"owner": event.owner})
        steps = (
            ReviseItem(**dict(reference), set=changes),
            Relate(source=reference, kind="DERIVED_FROM", target=event.id, valid_from=instant(known_from(event))),
        )
        self.commands.append(Curate(statement=_STATEMENT, read_at=event.born, read=(), steps=steps))
        changed_entity = replace(entity, is_extracted=False, **values)  # type: ignore[arg-type]
        self._names.add(changed_entity, event)
        return changed_entity

    def _create_new(self, name: str, category: str | None) -> EntityRef | None:
        """Plan an entity, also if one of another category has its name. A new spelling of a name becomes an alias."""
        spelled = self._find_spelled(name, self._usable)
        entity = next((each for each in spelled if each is not BLOCKED and _can_be(each, category)), None)
        if entity and len(name) <= MAX_NAME_LENGTH and name.isprintable() and not self._find_all(name):
            return self._change(entity, aliases=(*entity.aliases, name))
        is_taken = any(not _can_be(each, category) for each in self._find_all(name))
        return self._create(name, category, key_name=f"{name} ({category})" if is_taken else None)

    def _create(
        self, name: str, category: str | None, aliases: tuple[str, ...] = (), *, key_name: str | None = None
    ) -> EntityRef | None:
        """Plan an entity in the domain of the event. Return None if it can't have this name."""
        event = self._event
        # Whoever forgets a name of the organization doesn't decide that for others.
        namesakes = self._names.find_all(name, self._lexicons[2:]) or self._find_spelled(name, self._lexicons[2:])
        shared = [namesake for namesake in namesakes[:1] if namesake is not BLOCKED]
        shared_entity = shared[0] if shared and event.domain != ORGANIZATION and key_name in (None, name) else None
        if shared_entity and self._may_use_words(shared_entity):
            # It was found by an alias, but is created here under its own name.
            if fold_name(shared_entity.name) != fold_name(name) and self._find_all(shared_entity.name):
                return self.find(shared_entity.name)
            name, category, key_name = shared_entity.name, shared_entity.category or category, None
        key = external_key(key_name or name, event.domain)
        if not 0 < len(fold_name(name)) <= MAX_NAME_LENGTH or len(key) > self._limits.name_characters:
            return None
        valid_from = instant(known_from(event))
        links = [Link(kind="DERIVED_FROM", target=event.id, valid_from=valid_from)]
        if shared_entity:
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
        is_extracted = key_name in (None, name)
        entity = EntityRef(command.name, None, key, category, event.owner, aliases, is_extracted)
        self._names.add(entity, event)
        return entity


def _can_be(entity: EntityRef, category: str | None) -> bool:
    """Return whether an entity can be meant by a name of this category: a daughter is no town."""
    return {entity.category, category} not in ({"person", "place"}, {"animal", "place"})


def _choose_author(namesakes: Sequence[EntityRef]) -> EntityRef:
    """Return the entity that writes under a name: rather not somebody's relative who has it too."""
    return next((entity for entity in namesakes if entity is not BLOCKED and not _read_relations(entity)), namesakes[0])


def _read_relations(entity: EntityRef) -> list[tuple[str, str]]:
    """Return whose relative or friend an entity is, and in which role, by its aliases."""
    return [(holder, role) for holder, mark, role in (alias.rpartition("'s ") for alias in entity.aliases) if mark]


def _is_same_person(holder: str, role: str, other_holder: str, other_role: str) -> bool:
    """Return whether people of one name with these two relations are one: a girlfriend becomes a wife, and several
    people have the same colleague."""
    predicate, other_predicate = ROLE_PREDICATES.get(role, role), ROLE_PREDICATES.get(other_role, other_role)
    return predicate == other_predicate and (holder == other_holder or predicate == "colleague")
