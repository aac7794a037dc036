"""Keep a corrected fact consistent: its subject, object and negation follow a new text, as do its relations."""

import re
from collections.abc import Mapping
from dataclasses import replace

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.fact_entities import FactEntities, is_name, list_names
from engine.database.write.decide.facts import check_contradictions
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Principal, ReviseItem
from engine.model.events import ItemRecorded
from engine.model.state import ItemState
from engine.text.corrections import has_phrase
from engine.text.english.grammar import NEGATION, OBJECT_END, OPTIONAL_NOT
from engine.text.entity_patterns import find_mentions
from engine.text.gazetteer import is_ordinary_word
from engine.text.speakers import is_unnamed_speaker
from memql.types.values import Value

_MAX_SENTENCE_CHARACTERS = 1_000
"""How much of an object is searched for names, while other writers wait."""
_WORD = re.compile(r"[\w'’-]+")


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
    entities = FactEntities(staged, fact, principal)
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


def _find_subjects(entities: FactEntities, subject: ItemState, old_text: str, text: str) -> list[ItemState]:
    """Return who is named in the place of the subject: at the start of the text, before the same word as it was."""
    names = list_names(subject)
    start = re.match(rf"(?:{'|'.join(map(re.escape, names))})((?:['’]s)? \w+)", old_text, re.IGNORECASE)
    end = start and re.search(rf"{re.escape(start[1])}(?!\w)", text)
    if not start or not end or (name := text[: end.start()]) == old_text[: start.start(1)]:
        return []
    if known := entities.find(name, subject):
        return [] if subject in known else known
    # "Ann Berg" for "Ann", or "Ann" for "The user", is the same person.
    is_same = any(has_phrase(name, each) or has_phrase(each, name) for each in names)
    is_same |= is_unnamed_speaker(old_text[: start.start(1)])
    is_other = is_name(name) and not is_same and not is_ordinary_word(name)  # Any first word has a capital.
    holder, _, role = name.partition("'s ")
    return entities.create(name, subject) if is_other or (holder in names and role.isalpha()) else []


def _find_objects(view: DecisionView, entities: FactEntities, fact: ItemRecorded, old_object: str) -> list[ItemState]:
    """Return the entities that the new object may mean. A new name gets one if an earlier object had one."""
    name, old = str(fact.properties.get("object", "")).strip(), entities.read_linked("OBJECT")
    if known := entities.find(name, old):
        return known
    old_name = next((each for each in list_names(old) if has_phrase(old_object, each)), "") if old else ""
    is_sentence = fact.properties.get("object") == fact.properties.get("text")
    if old_name and not has_phrase(old_name, old_object) and not is_sentence:  # It was a part: "a trip to Porto".
        name, _ = read_correction({"text": old_object, "object": old_name}, name)
        if known := entities.find(name, old):
            return known
    earlier_objects = {str(each.properties.get("object", "")): None for each in view.recorded_versions(fact.root)}
    like = old or next((entity for each in earlier_objects for entity in entities.find(each)), None)
    if like is None:
        return []
    if not is_sentence and (is_name(name) or old_name.islower()):
        return entities.create(name, like)
    # A phrase or a whole sentence leads to its only name beside the subject's, whose category is unknown.
    subject = entities.read_linked("SUBJECT")
    names = [each.name for each in find_mentions(name[:_MAX_SENTENCE_CHARACTERS]) if each.start]
    names = [each for each in names if not (subject and each in list_names(subject))]
    return entities.find(names[0], old) or entities.create(names[0], None) if len(names) == 1 else []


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
    return name if is_name(name) and name in text and not is_ordinary_word(name) else ""
