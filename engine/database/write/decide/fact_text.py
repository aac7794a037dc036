"""Write facts as short English sentences: "Ada lives in Porto", "Ada isn't allergic to nuts", "Ada's sister: Mina"."""

import re
from collections.abc import Mapping

from engine.model.commands import RememberFact
from engine.text.english.grammar import DETERMINER, LAST_ARTICLE
from memql.catalog.predicates import PREDICATES
from memql.types.values import Value

_PHRASES: Mapping[str, str] = {
    "allergic_to": "is allergic to", "born_in": "was born in", "decides": "decides:",
    "diagnosed_with": "was diagnosed with", "loses_job": "loses their job", "named": "is called", "plans": "plans:",
    "quits_job": "quits their job", "wants": "wants:",
}  # fmt: skip
"""How to write predicates whose names aren't a verb with its preposition. Those with a colon have an action as object,
in the words of the text."""
_NOUNS = frozenset(
    {"age", "attribute", "birthday", "favorite", "rule"}
    | {name for name, predicate in PREDICATES.items() if predicate.category == "relationship"}
)
"""Predicates that name something of the subject: "Ada's age: 34"."""
_QUALIFIED_NOUNS = _NOUNS - {"favorite"}
"""Those that say less than their qualifier: "Ada's sister" instead of "Ada's family: sister"."""
_VERB = re.compile(r"(\w+)(.*)")


def describe_fact(subject: str, command: RememberFact, object_text: str) -> str:
    """Return the fact in words. The text ends with the object."""
    name, qualifier = command.predicate, command.qualifier
    words = _PHRASES.get(name) or name.replace("_", " ")
    if name in _NOUNS:
        noun = qualifier if qualifier and name in _QUALIFIED_NOUNS else " ".join(filter(None, (words, qualifier)))
        return f"{subject}'s {noun}: {'not ' if command.negated else ''}{object_text}"
    if qualifier:
        return f"{subject}: {'not ' if command.negated else ''}{words} {qualifier}: {object_text}"
    return " ".join(filter(None, (subject, _negate(words) if command.negated else words, object_text)))


def adapt_fact_text(old: Mapping[str, Value], new: Mapping[str, Value]) -> str:
    """Return the text of a fact whose object may have changed. The new object replaces the old one."""
    text, old_object, new_object = str(old.get("text", "")), str(old.get("object", "")), str(new.get("object", ""))
    matches = list(re.finditer(rf"(?<!\w){re.escape(old_object)}(?!\w)", text)) if old_object else []
    if not matches or new_object == old_object:
        return text
    before, after = text[: matches[-1].start()], text[matches[-1].end() :]
    if DETERMINER.match(new_object):  # Extracted objects lack their article, but people type one.
        before = LAST_ARTICLE.sub("", before)
    return before + new_object + after


def _negate(phrase: str) -> str:
    """Return the negation of a phrase that begins with a verb: "doesn't live in"."""
    match = _VERB.match(phrase)
    if match is None or not match[1].endswith("s"):
        return f"not {phrase}"
    verb, rest = match[1], match[2]
    if verb in ("is", "was"):
        return f"{verb}n't{rest}"
    return f"doesn't {_infinitive(verb)}{rest}"


def _infinitive(verb: str) -> str:
    """Return the basic form of a verb in the third person."""
    if verb == "has":
        return "have"
    if verb.endswith("ies") and len(verb) > 4:
        return verb.removesuffix("ies") + "y"
    return verb.removesuffix("es" if verb.endswith(("sses", "shes", "ches", "xes", "oes")) else "s")
