"""The predicates of facts: what a fact says about its subject."""

from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Literal

FACT_CATEGORIES = ("preference", "attribute", "relationship", "plan", "event", "procedure", "decision")


@dataclass(frozen=True, slots=True)
class Predicate:
    """What a fact says about its subject. `is_functional`: it has one object at a time, so that a new fact ends the one
    before it. With a qualifier, this applies to each qualifier. `inverse` is the predicate as seen from the object."""

    name: str
    category: str
    is_functional: bool = False
    inverse: str | None = None
    description: str = ""


PREDICATES: Mapping[str, Predicate] = MappingProxyType({
    predicate.name: predicate
    for predicate in (
        Predicate("likes", "preference", inverse="liked_by"),
        Predicate("dislikes", "preference"),
        Predicate("prefers", "preference"),
        Predicate("eats", "preference"),
        Predicate("drinks", "preference"),
        Predicate("favorite", "preference", is_functional=True),
        Predicate("plays", "preference"),
        Predicate("learns", "preference"),

        Predicate("lives_in", "attribute", is_functional=True, inverse="home_of"),
        Predicate("comes_from", "attribute", is_functional=True),
        Predicate("birthday", "attribute", is_functional=True),
        Predicate("age", "attribute", is_functional=True),
        Predicate("named", "attribute", is_functional=True),
        Predicate("is", "attribute"),
        Predicate("attribute", "attribute", is_functional=True),
        Predicate("works_at", "attribute", is_functional=True, inverse="employs"),
        Predicate("works_as", "attribute", is_functional=True),
        Predicate("studies", "attribute"),
        Predicate("speaks", "attribute"),
        Predicate("has", "attribute", inverse="owned_by"),
        Predicate("allergic_to", "attribute"),

        Predicate("family", "relationship", inverse="family"),
        Predicate("partner", "relationship", is_functional=True, inverse="partner"),
        Predicate("friend", "relationship", inverse="friend"),
        Predicate("colleague", "relationship", inverse="colleague"),
        Predicate("contact", "relationship", inverse="contact"),
        Predicate("pet", "relationship", inverse="owned_by"),

        Predicate("plans", "plan"),
        Predicate("wants", "plan"),

        Predicate("born_in", "event", is_functional=True),
        Predicate("grows_up_in", "event"),
        Predicate("diagnosed_with", "event"),
        Predicate("moves_to", "event"),
        Predicate("visits", "event"),
        Predicate("starts", "event"),
        Predicate("stops", "event"),
        Predicate("joins", "event"),
        Predicate("leaves", "event"),
        Predicate("buys", "event"),
        Predicate("sells", "event"),
        Predicate("gives_away", "event"),
        Predicate("cancels", "event"),
        Predicate("loses", "event"),
        Predicate("adopts", "event"),
        Predicate("finishes", "event"),
        Predicate("passes", "event"),
        Predicate("dies", "event"),
        Predicate("wins", "event"),
        Predicate("meets", "event", inverse="meets"),
        Predicate("gets_married", "event"),
        Predicate("gets_engaged", "event"),
        Predicate("gets_divorced", "event"),
        Predicate("gets_promoted", "event"),
        Predicate("loses_job", "event"),
        Predicate("quits_job", "event"),
        Predicate("graduates", "event"),
        Predicate("breaks_up_with", "event"),
        Predicate("breaks_up", "event"),
        Predicate("breaks", "event"),

        Predicate("decides", "decision"),
        Predicate("switches_to", "decision"),
        Predicate("how_to", "procedure"),
        Predicate("rule", "procedure"),
    )
})  # fmt: skip
"""The built-in predicates by name."""
OPPOSITES: Mapping[str, str] = MappingProxyType({"likes": "dislikes", "dislikes": "likes"})
"""Predicates that can't both be true of one object."""

type Exclusivity = Literal["none", "uncertain", "single", "holder", "new_holder"]
"""How a fact relates to those with another object, if not as its predicate says. `none`: it is true beside them ("I
also work at …"). `uncertain`: it ends none of them, but a later one ends it. `single`: it ends them. `holder`: its
object has one subject at a time, such as an owner. `new_holder`: it also ends the facts about earlier ones."""
HOLDER_EXCLUSIVITIES = ("holder", "new_holder")

PARTNER_ROLES = (
    "wife", "husband", "partner", "girlfriend", "boyfriend", "fiancé", "fiancée", "fiance", "fiancee", "spouse",
)  # fmt: skip
"""The qualifiers of `partner`."""
