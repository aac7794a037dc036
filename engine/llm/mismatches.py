"""Check that the fields of a model's fact fit its predicate and its sentence. A weak model copies a true text, and
fills in the fields at random."""

import re
from collections.abc import Iterable

from engine.llm.background import ENTITY_TYPES
from engine.llm.fact_reply import FactReply
from engine.llm.findings import ModelFact
from engine.llm.grounding import may_be_english
from engine.text.english.changes import EARLIER
from engine.text.english.grammar import ENGLISH, VERB_FORMS
from engine.text.tense import find_tenses

WRONG_TYPE, WRONG_TENSE = "has an object whose type doesn't fit its predicate", "has another tense than its sentence"

_OBJECT_TYPES = {
    **dict.fromkeys(("lives_in", "comes_from", "born_in", "grows_up_in"), ("place",)),
    **dict.fromkeys(("family", "friend"), ("person", "group", "animal")),
    **dict.fromkeys(("partner", "colleague", "breaks_up_with"), ("person", "group", "agent")),
    "works_at": ("organization", "group", "place", "product", "event"),
    "pet": ("animal", "group"),
}
_CHECKED_TYPES = frozenset(ENTITY_TYPES) - {"thing"}
"""A thing, or a kind that a tenant has declared, may be anything."""


def explain_mismatch(fact: ModelFact, reply: FactReply, object_types: Iterable[str | None], quotation: str) -> str:
    """Return what doesn't fit, or "". `object_types` are what the model and the memory say about the object."""
    fitting_types = _OBJECT_TYPES.get(fact.predicate.removeprefix("formerly_"), ENTITY_TYPES)
    if any(each in _CHECKED_TYPES and each not in fitting_types for each in object_types):
        return WRONG_TYPE
    if not (may_be_english(quotation) and ENGLISH.search(quotation)):
        return ""
    text = quotation.lower().replace("’", "'")
    tenses = find_tenses(text)
    if fact.predicate.startswith("formerly_"):
        return "" if tenses & {"past", "perfect"} or EARLIER.search(text) else WRONG_TENSE
    # Other verbs in the past may well tell of a current state: "I moved to Porto".
    stem = re.escape(fact.predicate.partition("_")[0].removesuffix("s").removesuffix("e"))
    forms = re.findall(VERB_FORMS.format(stem=stem), text)
    is_over = tenses == {"past"} and forms and all(form.startswith("used to") or form == f"{stem}ed" for form in forms)
    is_current = fact.category == "attribute" and reply.tense == "present" and not (reply.negated or reply.is_new)
    return WRONG_TENSE if is_over and is_current and fact.predicate in _OBJECT_TYPES and not fact.valid_to else ""
