"""Keep a corrected fact consistent: its object, the entity of that, and its negation follow a new text."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace

from engine.model.commands import ReviseItem
from engine.model.events import Event, ItemRecorded, RelationRecorded, RelationRetired
from engine.model.item_names import NameQuery, normalize_name
from engine.text.corrections import has_phrase
from engine.write.decide.decision import Decision, DecisionView
from engine.write.decide.facts import check_contradictions
from memql.types.values import Value

_NEGATION = re.compile(r"\b(?:not(?! only| just)|no|never|cannot|dislikes|hates)\b|n['’]t\b")
_CLAUSE_END = re.compile(r"[,;] | \(| [-–—] | but | instead of |[.!]*\s*\Z")


def follow_text(view: DecisionView, command: ReviseItem, decision: Decision) -> Decision:
    """Complete the decision of a correction that gives a fact a new text and no object."""
    fact = next(iter(decision.events), None)
    if not isinstance(fact, ItemRecorded) or fact.kind != "Fact" or "object" in command.set:
        return decision
    old = view.item_by_root(fact.root).properties
    if fact.properties.get("text") == old.get("text"):
        return decision
    object_, is_negated = read_correction(old, str(fact.properties.get("text")))
    properties = {name: value for name, value in fact.properties.items() if name != "negated"}
    fact = replace(fact, properties=properties | {"object": object_} | ({"negated": True} if is_negated else {}))
    check_contradictions(view, fact)
    relations = () if object_ == old.get("object") else _relink_object(view, fact, object_)
    return Decision((fact, *relations), decision.ids)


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
        object_ = object_ or (old_object if has_phrase(text, old_object) else text)
    negations = len(_NEGATION.findall(before)) + len(_NEGATION.findall(_split(text, object_)[0]))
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
    match = next(filter(None, (re.search(rf"(?<!\w){each}\s+(?:not )?", text) for each in leads)), None)
    if not words or match is None:
        return ""
    rest = text[match.end() :]
    if re.match(rf"{re.escape(old_object)}(?!\w|[ -][A-Z]|[.,]\d)", rest):  # Porto Alegre is not Porto.
        return old_object
    if after.split():
        rest = re.split(rf" {re.escape(after.split(maxsplit=1)[0])}(?!\w)", rest, maxsplit=1)[0]
    words = _CLAUSE_END.split(rest, maxsplit=1)[0].split()
    if old_object[0].isupper() and words and words[0][0].isupper():
        while words[-1][0].islower():  # A name doesn't end in "now".
            words.pop()
    return " ".join(words)


def _relink_object(view: DecisionView, fact: ItemRecorded, object_: str) -> Iterator[Event]:
    """Yield the events that replace the entity of the object by the owner's with the new name, if there is one."""
    named = view.items_named(NameQuery(normalize_name(object_), ("Entity",), frozenset([fact.owner]), limit=None))
    roots = [
        entity.root
        for entity in named
        if entity.domain == fact.domain and entity.valid_to > view.recorded_at and not (entity.retired or entity.erased)
    ]
    relations = [each for each in view.relations_at(fact.root) if (each.kind, each.source) == ("OBJECT", fact.root)]
    if any(relation.target in roots for relation in relations):
        return
    yield from (RelationRetired(relation.id, relation.root, relation.row) for relation in relations)
    if len(roots) == 1:
        id_, row = view.generate_id("rel"), view.next_row
        yield RelationRecorded(id_, row, row, 1, 0, "OBJECT", fact.root, roots[0], 1.0, fact.valid_from)
