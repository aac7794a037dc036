"""Keep a corrected fact consistent: its subject, object and negation follow a new text, as do its relations."""

import re
from collections.abc import Mapping
from dataclasses import replace

from engine.database.write.decide import items
from engine.database.write.decide.decision import Decision, DecisionView, neighbours
from engine.database.write.decide.facts import check_contradictions
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Link, NameEntity, ReviseItem
from engine.model.events import ItemRecorded, RelationRetired
from engine.model.item_names import NameQuery, normalize_name
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.text.corrections import has_phrase
from engine.text.english import read_words
from engine.text.english.grammar import NEGATION, OBJECT_END, OPTIONAL_NOT
from engine.text.entity_patterns import MAX_NAME_LENGTH, find_mentions
from engine.text.gazetteer import is_ordinary_word
from engine.text.speakers import is_unnamed_speaker
from memql.types.values import Value, instant

_MAX_SENTENCE_CHARACTERS = 1_000
"""How much of an object is searched for names, while other writers wait."""
_WORD = re.compile(r"[\w'’-]+")
_NO_NAMES = read_words("words.entity_patterns.no_names") | read_words("words.verb_groups.adverbs")


def complete_correction(view: DecisionView, command: ReviseItem, decision: Decision, principal: Principal) -> Decision:
    """Complete the decision of a correction that gives a fact a new text or a new object."""
    fact = next(iter(decision.events), None)
    if not isinstance(fact, ItemRecorded) or fact.kind != "Fact":
        return decision
    old, text = view.item_by_root(fact.root).properties, str(fact.properties.get("text"))
    if text == old.get("text") and fact.properties.get("object") == old.get("object"):
        return decision
    if "object" not in command.set:
        object_, is_negated = read_correction(old, text)
        properties = {name: value for name, value in fact.properties.items() if name != "negated"}
        fact = replace(fact, properties=properties | {"object": object_} | ({"negated": True} if is_negated else {}))
    staged = StagedView(view, [fact])
    entities = _FactEntities(staged, fact, principal)
    subject, old_entity = entities.read_linked("SUBJECT"), entities.read_linked("OBJECT")
    if subject and len(subjects := _find_subjects(entities, subject, str(old.get("text")), text)) == 1:
        entities.link("SUBJECT", subjects)
        fact = replace(fact, properties={**fact.properties, "subject": subjects[0].id})
    if fact.properties.get("object") != old.get("object"):
        entities.link("OBJECT", _find_objects(view, entities, fact, str(old.get("object", ""))))
        if subject and old_entity and (new_entity := entities.read_linked("OBJECT")) != old_entity:
            has_role = fact.properties.get("subject") == subject.id and not fact.properties.get("negated")
            entities.move_role(subject, old_entity, new_entity if has_role else None)
    check_contradictions(view, fact)
    return Decision((fact, *staged.events[1:]), decision.ids)


# The object in a new text


def read_correction(fact: Mapping[str, Value], text: str) -> tuple[str, bool]:
    """Return the object of a fact after its text has become `text`, and whether it is negated then.

    The object is what stands in the place of the old one. If the text has no such place, it is the whole text.

    >>> read_correction({"text": "Ada lives in Porto", "object": "Porto"}, "Ada now lives in Braga.")
    ('Braga', False)
    """
    old_text, old_object = str(fact.get("text", "")), str(fact.get("object", ""))
    before, after = _split(old_text, old_object)
    object_ = old_object
    if old_object == old_text:
        object_ = text
    elif has_phrase(old_text, old_object):
        object_ = _find_replacement(text, before, old_object, after)
        object_ = object_ or (old_object if has_phrase(text, old_object) else _find_new_name(old_text, text) or text)
    negations = len(NEGATION.findall(before)) + len(NEGATION.findall(_split(text, object_)[0]))
    return object_, bool(fact.get("negated")) != bool(negations % 2)


def _split(text: str, object_: str) -> tuple[str, str]:
    """Return the text before and after an object; all of it is before one that it lacks, or that is the whole text."""
    matches = list(re.finditer(rf"(?<!\w){re.escape(object_)}(?!\w)", text, re.IGNORECASE))
    if not matches or object_ in ("", text):
        return text, ""
    return text[: matches[-1].start()], text[matches[-1].end() :]


def _find_replacement(text: str, before: str, old_object: str, after: str) -> str:
    """Return the words that follow those which led to the old object; nothing if the text lacks these."""
    # "Ada lives in" becomes "Ada doesn't live in". The subject before a single verb may have changed too.
    words = before.split()
    lead = r"\s+".join(f"{re.escape(word.removesuffix('s'))}s?" for word in (words[1:] or words)[-2:])
    leads = (re.escape(before.strip()), lead)
    match = next(filter(None, (re.search(rf"(?<!\w){each}\s+{OPTIONAL_NOT}", text) for each in leads)), None)
    if not words or match is None:
        return ""
    rest = text[match.end() :]
    if re.match(rf"{re.escape(old_object)}(?!\w|[ -][A-Z]|[.,]\d)", rest):  # Porto Alegre is not Porto.
        return old_object
    if after.split():
        rest = re.split(rf" {re.escape(after.split(maxsplit=1)[0])}(?!\w)", rest, maxsplit=1)[0]
    words = OBJECT_END.split(rest, maxsplit=1)[0].split()
    if old_object[0].isupper() and words and words[0][0].isupper():
        while words[-1][0].islower():  # A name doesn't end in "now".
            words.pop()
    return " ".join(words)


def _find_new_name(old_text: str, text: str) -> str:
    """Return the words that a text has gained, if they are one name: "Dev is Ann's boss" after "Ann's boss is Mia"."""
    old_words = set(_WORD.findall(old_text))
    name = " ".join(word for word in _WORD.findall(text) if word not in old_words)
    return name if _is_name(name) and name in text and not is_ordinary_word(name) else ""


# The entities that a corrected fact names


def _is_name(text: str) -> bool:
    """Return whether a text is written like a name: "Rio de Janeiro", but not "A small town" or "Nobody"."""
    words = text.split()
    if not words or is_unnamed_speaker(f"the {text.lower().removeprefix('the ')}"):
        return False
    if text.lower() in _NO_NAMES:
        return False
    return any(map(str.isalpha, text)) and not words[0].islower() and not words[-1].islower()


def _list_names(entity: ItemState) -> list[str]:
    """Return the name and the aliases of an entity, the longest first."""
    return sorted([str(entity.properties.get("name")), *_read_aliases(entity)], key=len, reverse=True)


class _FactEntities:
    """Adds the changes for one version of a fact to `view`, which has that version."""

    def __init__(self, view: StagedView, fact: ItemRecorded, principal: Principal) -> None:
        self._view, self._fact = view, fact
        # An entity for a colleague's fact of the organization has the owner of that fact.
        self._principal = replace(principal, owners=principal.owners | {fact.owner})
        self._can_see = principal.can_see

    def read_linked(self, kind: str) -> ItemState | None:
        entities = map(self._view.item_by_root, neighbours(self._view, kind, self._fact.root))
        return next((each for each in entities if self._can_see(each.owner, each.domain)), None)

    def find(self, name: str, like: ItemState | None = None) -> list[ItemState]:
        """Return the entities that fit a name best, of those that every reader of the fact sees: by the category of
        `like`, then the fact's own domain, then a name before an alias."""
        fact, key = self._fact, normalize_name(name)
        query = NameQuery(key, ("Entity",), frozenset([fact.owner]), includes_organization=True, limit=None)
        entities = [
            each
            for each in self._view.items_named(query)
            if each.domain in (fact.domain, "organization")
            and each.valid_to > self._view.recorded_at
            and not (each.retired or each.erased)
            and key in map(normalize_name, _list_names(each))
        ]

        def rank(entity: ItemState) -> tuple[bool, ...]:
            is_alike = like is not None and like.properties.get("category") == entity.properties.get("category")
            return is_alike, entity.domain == fact.domain, normalize_name(str(entity.properties.get("name"))) == key

        best = max(map(rank, entities), default=())
        return [each for each in entities if rank(each) == best]

    def create(self, name: str, like: ItemState | None) -> list[ItemState]:
        """Create an entity with the category of `like`, unless the name is unfit. It is derived from the fact, so that
        an erasure of the fact takes its name along."""
        if not name.strip() or len(name) > MAX_NAME_LENGTH or not name.isprintable():
            return []
        fact, start, root = self._fact, instant(self._fact.valid_from), self._view.next_dense
        entity = NameEntity.model_validate({
            "name": name, "category": like and like.properties.get("category"), "owner": fact.owner,
            "domain": fact.domain, "valid_from": min(start, instant(self._view.recorded_at)),
            "links": (Link(kind="DERIVED_FROM", target=fact.id, valid_from=start),),
        })  # fmt: skip
        self._view.add_events(items.create_item(self._view, entity, self._principal).events)
        return [self._view.item_by_root(root)]

    def link(self, kind: str, candidates: list[ItemState]) -> None:
        """Replace the fact's relations of this kind, unless one leads to a candidate. Several get no relation."""
        view, fact = self._view, self._fact
        relations = [each for each in view.relations_at(fact.root) if (each.kind, each.source) == (kind, fact.root)]
        if {each.target for each in relations} & {each.root for each in candidates}:
            return
        view.add_events([RelationRetired(each.id, each.root, each.row) for each in relations])
        if len(candidates) == 1:
            view.relate(fact.root, kind, candidates[0].root, fact.valid_from)

    def move_role(self, subject: ItemState, old: ItemState, new: ItemState | None) -> None:
        """Give an alias such as "Ann's manager" to the new object: later messages find the person by it."""
        view, fact = self._view, self._fact
        roles = {f"{name}'s {fact.properties.get('qualifier')}" for name in _list_names(subject)}
        moved = [alias for alias in _read_aliases(old) if alias in roles]
        for entity, added in ((old, []), (new, moved)) if moved else ():
            if entity is None or (entity.owner, entity.domain) != (fact.owner, fact.domain):
                continue
            if entity.retired or entity.erased or entity.valid_to <= view.recorded_at:
                continue
            aliases = [alias for alias in _read_aliases(entity) if alias not in moved] + added
            change = ReviseItem(id=entity.id, set={"aliases": aliases or None})
            view.add_events(items.revise_item(view, change, self._principal).events)
            if added and fact.root not in neighbours(view, "DERIVED_FROM", entity.root):
                view.relate(entity.root, "DERIVED_FROM", fact.root, fact.valid_from)


def _read_aliases(entity: ItemState) -> list[str]:
    aliases = entity.properties.get("aliases")
    return list(map(str, aliases)) if isinstance(aliases, list) else []


def _find_subjects(entities: _FactEntities, subject: ItemState, old_text: str, text: str) -> list[ItemState]:
    """Return who is named in the place of the subject: at the start of the text, before the same word as it was."""
    names = _list_names(subject)
    start = re.match(rf"(?:{'|'.join(map(re.escape, names))})((?:['’]s)? \w+)", old_text, re.IGNORECASE)
    end = start and re.search(rf"{re.escape(start[1])}(?!\w)", text)
    if not start or not end or (name := text[: end.start()]) == old_text[: start.start(1)]:
        return []
    if known := entities.find(name, subject):
        return [] if subject in known else known
    # "Ann Berg" for "Ann", or "Ann" for "The user", is the same person.
    is_same = any(has_phrase(name, each) or has_phrase(each, name) for each in names)
    is_same |= is_unnamed_speaker(old_text[: start.start(1)])
    is_other = _is_name(name) and not is_same and not is_ordinary_word(name)  # Any first word has a capital.
    holder, _, role = name.partition("'s ")
    return entities.create(name, subject) if is_other or (holder in names and role.isalpha()) else []


def _find_objects(view: DecisionView, entities: _FactEntities, fact: ItemRecorded, old_object: str) -> list[ItemState]:
    """Return the entities that the new object may mean. A new name gets one if an earlier object had one."""
    name, old = str(fact.properties.get("object", "")).strip(), entities.read_linked("OBJECT")
    if known := entities.find(name, old):
        return known
    old_name = next((each for each in _list_names(old) if has_phrase(old_object, each)), "") if old else ""
    is_sentence = fact.properties.get("object") == fact.properties.get("text")
    if old_name and not has_phrase(old_name, old_object) and not is_sentence:  # It was a part: "a trip to Porto".
        name, _ = read_correction({"text": old_object, "object": old_name}, name)
        if known := entities.find(name, old):
            return known
    earlier_objects = {str(each.properties.get("object", "")): None for each in view.recorded_versions(fact.root)}
    like = old or next((entity for each in earlier_objects for entity in entities.find(each)), None)
    if like is None:
        return []
    if not is_sentence and (_is_name(name) or old_name.islower()):
        return entities.create(name, like)
    # A phrase or a whole sentence leads to its only name beside the subject's, whose category is unknown.
    subject = entities.read_linked("SUBJECT")
    names = [each.name for each in find_mentions(name[:_MAX_SENTENCE_CHARACTERS]) if each.start]
    names = [each for each in names if not (subject and each in _list_names(subject))]
    return entities.find(names[0], old) or entities.create(names[0], None) if len(names) == 1 else []
