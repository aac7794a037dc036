"""The types of a profile: the few current facts that say most about an entity."""

from enum import Enum
from typing import TYPE_CHECKING, Annotated

import strawberry

from server.graphql.policy.cost import Cost
from server.graphql.types.fields import field
from server.graphql.types.nodes import Item, Passage
from server.graphql.types.scalars import Timestamp, member

if TYPE_CHECKING:
    from server.graphql.types.items import Entity, Fact, Memory

PROFILE_COST = Cost(weight=50)


@strawberry.enum(description="A part of a profile.")
class ProfileSectionKind(Enum):
    ABOUT = member("about", "Who or what it is: name, home, work, and other lasting attributes.")
    CONSTRAINTS = member("constraints", "Allergies, diet and medical conditions.")
    INSTRUCTIONS = member("instructions", "Lasting instructions, and how things are done.")
    PREFERENCES = member("preferences", "Likes, dislikes and habits.")
    PEOPLE = member("people", "Family, friends, colleagues and pets.")
    CONNECTIONS = member("connections", "Facts about others whose object it is, such as who owns it.")
    PLANS = member("plans", "The latest plans and decisions.")
    RECENT = member("recent", "The latest things that happened.")


@strawberry.type(description="A fact in a profile, and where it was told.")
class ProfileLine:
    text: str = field("The fact in one line, of at most `limits.profile_line_characters`.")
    when: str | None = field(
        "For an event, plan or decision, the speaker's days: `2026-06-07`, `2026-06-01 to 2026-06-07`, or `said "
        "2026-06-14` if only that is known. Null for other facts, and if `text` has the time."
    )
    fact: Annotated["Fact", strawberry.lazy("server.graphql.types.items")] = field(
        "The fact. Show its `possiblyOutdatedBy` with the line."
    )
    source: Item | None = field(
        "Where it was last told, usually an event; null if it has no source that you may see, or that is current."
    )
    passage: Passage | None = field(
        "The sentence of `source` that tells it; the entire text if no part is known. Null without a source or a text."
    )


@strawberry.type(description="A sentence in which users describe themselves, and which no fact of their profile says.")
class ProfileQuotation:
    text: str = field("The sentence, without secrets.")
    said_at: Timestamp = field("When it was said.")
    subject: str = field("What it is about, such as `work`, `home`, `household`, `health` or `music`.")
    memory: Annotated["Memory", strawberry.lazy("server.graphql.types.items")] = field("The memory that has it.")
    item: Item = field(
        "What to correct, pin or forget: the statement, which is an `Insight`, or the memory if it has none."
    )


_QUOTATIONS_COST = Cost(weight=0, assumed_size=5)


@strawberry.type(description="The lines of one part of a profile.")
class ProfileSection:
    kind: ProfileSectionKind = field("Which part it is.")
    title: str = field("Its heading, in English.")
    lines: list[ProfileLine] = strawberry.field(
        description="Its lines, most important first.", directives=[Cost(weight=0, assumed_size=5)]
    )
    quotations: list[ProfileQuotation] = strawberry.field(
        description="Your own words, by subject and the latest first. Only the field `profile` of `Query` has any.",
        directives=[_QUOTATIONS_COST],
    )


@strawberry.type(description="The few current facts that say most about an entity.")
class Profile:
    entity: Annotated["Entity", strawberry.lazy("server.graphql.types.items")] = field("Whose profile it is.")
    sections: list[ProfileSection] = strawberry.field(
        description="The sections that have lines or, if these are requested, quotations. They are in the order of "
        "`ProfileSectionKind`.",
        directives=[Cost(weight=0, assumed_size=len(ProfileSectionKind))],
    )
    earlier: list[ProfileQuotation] = strawberry.field(
        description="The sentences in which you have given up a taste. Only the field `profile` of `Query` has any.",
        directives=[_QUOTATIONS_COST],
    )
    text: str = field(
        "The profile for the prompt of a language model. The lines of all sections are numbered in their order, from "
        "`[P1]`, and quotations have no number. Empty if there are neither."
    )
    omitted_count: int = field("Number of current facts of the entity that have no line.")
