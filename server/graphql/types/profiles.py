"""The types of a profile: the few current facts that say most about an entity."""

from enum import Enum
from typing import TYPE_CHECKING, Annotated

import strawberry

from server.graphql.policy.cost import Cost
from server.graphql.types.fields import field
from server.graphql.types.nodes import Item, Passage
from server.graphql.types.scalars import member

if TYPE_CHECKING:
    from server.graphql.types.items import Entity, Fact

PROFILE_COST = Cost(weight=50)


@strawberry.enum(description="A part of a profile.")
class ProfileSectionKind(Enum):
    ABOUT = member("about", "Who or what it is: name, home, work, and other lasting attributes.")
    CONSTRAINTS = member("constraints", "Allergies, diet and medical conditions.")
    INSTRUCTIONS = member("instructions", "Standing instructions, and how things are done.")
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


@strawberry.type(description="The lines of one part of a profile.")
class ProfileSection:
    kind: ProfileSectionKind = field("Which part it is.")
    title: str = field("Its heading, in English.")
    lines: list[ProfileLine] = strawberry.field(
        description="Its lines, most important first.", directives=[Cost(weight=0, assumed_size=5)]
    )


@strawberry.type(description="The few current facts that say most about an entity.")
class Profile:
    entity: Annotated["Entity", strawberry.lazy("server.graphql.types.items")] = field("Whose profile it is.")
    sections: list[ProfileSection] = strawberry.field(
        description="The sections that have lines, in the order of `ProfileSectionKind`.",
        directives=[Cost(weight=0, assumed_size=len(ProfileSectionKind))],
    )
    text: str = field(
        "The profile for the prompt of a language model. The lines of all sections are numbered in their order, from "
        "`[P1]`. Empty if there are none."
    )
    omitted_count: int = field("Number of current facts of the entity that have no line.")
