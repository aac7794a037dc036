"""The phrases that express the predicates of facts in English.

To find another predicate in texts, add a row to `PHRASES`, and the predicate to `memql.catalog.predicates`. A phrase
begins with a verb in its basic form, and matches in all forms, with its auxiliary verbs, negations and adverbs: "live
in" matches "has never lived in". `a|b` are alternatives, and `~` is any name. What follows is the
object.

Some phrases tell of a change. "Move to" is an event and also tells where somebody lives from then on, so it stands in
two rows. "Leave" ends a job, if the one who leaves is known to have it.
"""

import re
from dataclasses import dataclass
from typing import Literal

from engine.text.english import read_table
from memql.catalog.predicates import PARTNER_ROLES, PREDICATES, Predicate
from memql.text.lazy_pattern import compile_lazily

ROLES: dict[str, str] = read_table("words")["roles"] | {"partner": " ".join(PARTNER_ROLES)}
"""What a person can be to another, by predicate."""
ROLE_PREDICATES = {role: predicate for predicate, roles in ROLES.items() for role in roles.split()}

type ObjectKind = Literal[
    "thing", "noun", "name", "place", "person", "language", "street", "employer", "job", "action", "trait",
    "possession", "own", "none", "end",
]  # fmt: skip
"""What an object may be. `thing`: a noun phrase. `noun`: one that ends before a preposition. `name`: one with a capital
letter or a number. `place`, `person` and `language`: a name that isn't that of a product or a team. `employer`: a name,
or a place of work. `action`: what somebody does, with the rest of the clause. `street`, `job`, `trait` and
`possession`: one that the vocabulary has. `own`: a possession with an article or "my". `none`: there is no object, and
at most a circumstance follows. `end`: there is no object, and the clause ends."""


@dataclass(frozen=True, slots=True)
class PredicatePhrases:
    """The phrases that express a predicate. `is_start`: they tell how a state began, so that it is true after the verb
    has happened. `ends`: predicates of the facts that are no longer true then, about the same object if there is one;
    `is single` names the object itself. `particle`: a word that follows the object, as in "gave my piano away".
    `continuations`: if there are any, the phrase means something else before other words."""

    name: str
    phrases: tuple[str, ...]
    object_kind: ObjectKind = "thing"
    is_start: bool = False
    ends: tuple[str, ...] = ()
    particle: str = ""
    continuations: tuple[str, ...] = ()

    @property
    def predicate(self) -> Predicate:
        return PREDICATES[self.name]


_MOVES = ("move to", "relocate to", "move back to", "move from ~ to", "relocate from ~ to")
_CAUSES = ("after", "because")
_JOB = ("works_at", "works_as")

PHRASES = (
    PredicatePhrases("likes", (
        "like", "love", "enjoy", "adore", "be into", "be fond of", "be a big|huge fan of", "be a fan of",
        "be crazy about", "be obsessed with", "be passionate about",
    )),
    PredicatePhrases("dislikes", ("hate", "dislike", "despise", "detest", "can't stand", "can't bear")),
    PredicatePhrases("prefers", ("prefer",)),
    PredicatePhrases("eats", ("eat",)),
    PredicatePhrases("drinks", ("drink",)),
    PredicatePhrases("lives_in", ("live in|at", "be based in", "reside in"), "place"),
    PredicatePhrases("lives_in", ("live on",), "street"),
    PredicatePhrases("comes_from", ("come from", "be from", "be originally from"), "place"),
    PredicatePhrases("born_in", ("be born in",), "name"),
    PredicatePhrases("grows_up_in", ("grow up in", "be raised in"), "name"),
    PredicatePhrases("birthday", ("be born on",), "name"),
    PredicatePhrases("named", ("be called", "be named", "go by"), "name", continuations=_CAUSES),
    PredicatePhrases("is", ("be", "become"), "trait"),
    PredicatePhrases("works_at", ("work at|for", "be employed at|by", "have a job at"), "employer"),
    PredicatePhrases("works_at", (
        "start working at|for", "start work at", "get a job at|with", "get a new job at|with", "land a job at|with",
        "be hired by", "have a new job at",
    ), "employer", is_start=True),
    PredicatePhrases("works_as", ("work as",), "job"),
    PredicatePhrases("studies", ("study", "major in")),
    PredicatePhrases("learns", ("learn",)),
    PredicatePhrases("speaks", ("speak", "be fluent in"), "language"),
    PredicatePhrases("plays", ("play",), "noun"),
    PredicatePhrases("has", ("have", "own"), "possession"),
    PredicatePhrases("allergic_to", ("be allergic to",)),
    PredicatePhrases("diagnosed_with", ("be diagnosed with",)),
    PredicatePhrases("partner", ("be married to", "be engaged to", "date"), "name"),
    PredicatePhrases("partner", ("marry",), "name", is_start=True),
    PredicatePhrases("friend", ("be friends with",), "name"),
    PredicatePhrases("colleague", ("work with",), "person"),
    PredicatePhrases("plans", (
        "plan to|on", "intend to", "hope to", "be about to", "be planning to|on|a", "be going to",
    ), "action"),
    PredicatePhrases("wants", ("want to", "want", "need to buy", "be looking for", "be saving up for"), "action"),
    PredicatePhrases("moves_to", _MOVES, "place"),
    PredicatePhrases("lives_in", _MOVES, "place", is_start=True),
    PredicatePhrases("visits", ("visit", "travel to", "fly to", "go to", "be to", "drive to"), "place"),
    PredicatePhrases("starts", ("start", "begin", "take up", "sign up for", "enroll in")),
    PredicatePhrases("stops", ("stop", "quit", "give up")),
    PredicatePhrases("joins", ("join",)),
    PredicatePhrases("leaves", ("leave", "drop out of", "resign from"), "place", ends=("works_at",),
                     continuations=(*_CAUSES, "to", "for", "when")),
    PredicatePhrases("buys", ("buy", "order", "purchase", "get myself")),
    PredicatePhrases("sells", ("sell",), "own", ends=("has",)),
    PredicatePhrases("gives_away", ("give away", "donate", "get rid of", "trade in"), "own", ends=("has",)),
    PredicatePhrases("gives_away", ("give",), "own", ends=("has",), particle="away"),
    PredicatePhrases("loses", ("lose my",), ends=("has",)),
    PredicatePhrases("loses", ("lose our|his|her|their",), "possession", ends=("has",)),
    PredicatePhrases("cancels", ("cancel",), "own", ends=("has",)),
    PredicatePhrases("adopts", ("adopt",)),
    PredicatePhrases("finishes", ("finish", "complete", "publish", "launch")),
    PredicatePhrases("passes", ("pass",)),
    PredicatePhrases("dies", ("die", "pass away"), "none"),
    PredicatePhrases("wins", ("win",)),
    PredicatePhrases("meets", ("meet", "run into"), "person"),
    PredicatePhrases("gets_married", ("get married", "tie the knot"), "none", ends=("is single",)),
    PredicatePhrases("gets_engaged", ("get engaged",), "none", ends=("is single",)),
    PredicatePhrases("gets_divorced", ("get divorced", "divorce", "get a divorce"), "none",
                     ends=("partner", "is married")),
    PredicatePhrases("gets_promoted", ("get promoted", "be promoted"), "none"),
    PredicatePhrases("loses_job", (
        "lose my|his|her|their job", "get fired", "get laid off", "get sacked", "be laid off", "be fired",
    ), "none", ends=_JOB),
    PredicatePhrases("quits_job", ("quit my|his|her|their job",), "none", ends=_JOB),
    PredicatePhrases("graduates", ("graduate from", "graduate with")),
    PredicatePhrases("breaks_up_with", ("break up with", "split up with"), "name", ends=("partner",)),
    PredicatePhrases("breaks_up", ("break up", "split up"), "end", ends=("partner",), continuations=_CAUSES),
    PredicatePhrases("breaks", ("break my",)),
    PredicatePhrases("decides", (
        "decide to|on", "choose to", "choose", "go with", "settle on", "agree to|on", "opt for",
    ), "action"),
    PredicatePhrases("switches_to", ("switch to", "switch over to", "migrate to")),
)  # fmt: skip

type _RowsByWords = dict[tuple[frozenset[str], ...], list[PredicatePhrases]]


def _index_phrases() -> dict[str, _RowsByWords]:
    index: dict[str, _RowsByWords] = {}
    pairs = [(phrase.split(), row) for row in PHRASES for phrase in row.phrases]
    for (verb, *rest), row in sorted(pairs, key=lambda pair: -len(pair[0])):
        index.setdefault(verb, {}).setdefault(tuple(frozenset(word.split("|")) for word in rest), []).append(row)
    return index


PHRASES_BY_VERB = _index_phrases()
"""The rows by their verb and the words after it, each with its alternatives. The longest phrase is first."""
ANY_NAME = "~"

GOAL = compile_lazily(
    r"(?:in order )?to ((?!be\b|me\b|my\b)[a-z]+(?:[ -][^\s,]+){1,12}),? "
    r"(?:just |simply |you (?:need|have) to |you must )?",
    re.IGNORECASE,
)
"""The start of a procedure: "To reset the router, …"."""
RULE = compile_lazily(
    r"(?:please |and |so )?(?:(always|remember to|make sure to|be sure to|don['’]t forget to)|(never)) ", re.IGNORECASE
)
"""The start of a standing instruction."""
RELATION_PREDICATES = {
    "partner": ("partner",),
    "job": ("works_at",),
    "school": ("studies_at", "attends"),
    "home": ("lives_in",),
    "service": ("uses", "subscribes_to"),
    "possession": ("has", "owns", "drives", "rides"),
}
"""The predicates that tell each kind of relation. Which verbs end one is learned from `training/ending_verbs.txt`."""
SINGLE = "is single"
_PARTNERED, _ALONE = ("is married", "is engaged"), (SINGLE, "is divorced", "is separated", "is widowed")
EXCLUDED_STATES = {
    **dict.fromkeys(_ALONE, ("partner", *_PARTNERED)),
    "is married": (*_ALONE, "is engaged"),
    **dict.fromkeys(("is engaged", "partner"), (SINGLE,)),
}
"""Somebody has one marital status at a time, although facts tell it by two predicates."""
OTHER_CONTINUATIONS = {
    "engaged": frozenset(["in", "on", "with"]),
    "blind": frozenset(["to"]),
    "deaf": frozenset(["to"]),
}
"""Words after a trait with which it is meant differently: "deaf to complaints"."""
