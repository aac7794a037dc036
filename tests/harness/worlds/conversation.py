"""A generated conversation for tests: several streams in which people and agents talk about the same few topics, with
some noise.

It can have any length. The same seed generates the same conversation.
"""

import random
from datetime import UTC, datetime, timedelta

from engine.model.commands import Command, EventInput, NameEntity, RecordEvents
from engine.model.principal import Principal
from engine.model.references import Domain

START = datetime(2026, 3, 2, 9, tzinfo=UTC)
ADA, BO = Principal("usr_ada"), Principal("usr_bo")
STREAMS: tuple[tuple[str, Principal, Domain, tuple[tuple[str, str], ...]], ...] = (
    ("harbour", ADA, "user", (("Ada Marlowe", "user"), ("assistant", "assistant"))),
    ("kitchen", BO, "user", (("Bo", "user"), ("Clerk", "assistant"))),
    ("crane", ADA, "agent", (("Watcher", "tool"), ("Ada Marlowe", "user"))),
    ("board", ADA, "organization", (("Ada Marlowe", "user"), ("Bo", "user"), ("Ines Duarte", "user"))),
)
PEOPLE = "Ines Duarte;Tom Okafor;Greta Lind;Professor Halloran".split(";")
PLACES = "Porto;the Old Mill;Lake Verna;Bank of Tarn;Kestrel Yard".split(";")
THINGS = "the crane;the tide tables;our insurance;a second pump;the grant;my bicycle;the night shift".split(";")
TEMPLATES = (
    "I met {person} in {place} and we spoke about {thing}.",
    "Can you ask {person} whether {thing} is ready before Friday?",
    "{thing} was moved to {place} because {person} wanted it so.",
    "We decided against {thing}; see {ticket} for the reasons.",
    "{person} wrote from {place}: {thing} costs {number} euros now.",
    "Please send {thing} to {mail}, not to {person}.",
    "The sensor at {place} reads {number} millibar, see https://harbour.example/log/{number}.",
    "I no longer believe that {thing} matters as much as {person} says.",
    "We decided against {thing}; see {ticket} for the reasons, which are the same as before.",
)
SMALL_TALK = (
    "Hi!",
    "Thanks, Ada!",
    "ok",
    "👍",
    "haha",
    "See you later",
    "Good morning",
    "Sure, will do.",
    "...",
    "You too!",
)

LIFE = (
    (5, "I live in Ghent. My sister has a parrot."),
    (9, "My name is Ines. I left Kestrel Labs."),
    (7, "I work at Kestrel Labs, and my sister Anna lives in Graz."),
    (12, "My colleague Anna lives in Lyon. I live in Ghent."),
    (10, "I moved to Porto. I love sushi."),
    (14, "I live in Belgium. I hate sushi now."),
)
"""Messages of a user without a name, each with its day. They name entities later, and arrive out of order."""


def tell_life() -> list[tuple[Command, Principal]]:
    events = tuple(
        EventInput(content=text, external_key=f"life {day}", occurred_at=START + timedelta(days=day))
        for day, text in LIFE
    )
    return [(RecordEvents(stream="life", events=events), Principal("usr_ines"))]


ERRANDS = (
    (1, "I need to book the van for the move. I also have to return the drill."),
    (2, "I spent £4.20 on coffee."),
    (3, "My budget for coffee is £20 a week."),
    (4, "I have returned the drill."),
    (5, "The dentist is on 20 March at 3pm."),
    (6, "I paid £35 for a haircut."),
    (7, "The haircut was £38, not £35."),
    (8, "They moved the dentist to 24 March at 9am."),
    (9, "I need to return the drill again."),
)


def tell_errands() -> list[tuple[Command, Principal]]:
    """Return a command for each message from which items are tracked. The later half arrives first."""
    events = [
        EventInput(content=text, external_key=f"errand {day}", occurred_at=START + timedelta(days=day))
        for day, text in (*ERRANDS[4:], *ERRANDS[:4])
    ]
    return [
        (RecordEvents(stream=f"errands {each.external_key}", events=(each,)), Principal("usr_ines")) for each in events
    ]


def generate_conversation(event_count: int, seed: int = 7) -> list[tuple[Command, Principal]]:
    """Return the commands in order, with their principals: first some entities that are named in advance, then
    `event_count` events."""
    rng = random.Random(seed)
    commands: list[tuple[Command, Principal]] = [
        (NameEntity(name="Kestrel Yard", category="place", aliases=("the yard",), domain="organization"), ADA),
        (NameEntity(name="insurance", category="topic"), ADA),
        (NameEntity(name="Clerk", category="agent"), BO),
    ]
    number = 0
    while number < event_count:
        stream, principal, domain, authors = rng.choice(STREAMS)
        batch = []
        for _ in range(min(rng.randint(1, 7), event_count - number)):
            author, role = rng.choice(authors)
            number += 1
            batch.append(
                EventInput(
                    content=_generate_content(rng), author=author, role=role, external_key=f"{number}",
                    occurred_at=START + timedelta(minutes=7 * number), importance=rng.choice((None, 0.25, 0.75)),
                )
            )  # fmt: skip
        commands.append((RecordEvents(stream=stream, domain=domain, events=tuple(batch)), principal))
    return commands


def _generate_content(rng: random.Random) -> str:
    if rng.random() < 0.2:
        return rng.choice(SMALL_TALK)
    sentence = rng.choice(TEMPLATES).format(
        person=rng.choice(PEOPLE), place=rng.choice(PLACES), thing=rng.choice(THINGS),
        ticket=f"HBR-{rng.randint(1, 9)}", number=rng.randint(1, 40), mail="office@harbour.example",
    )  # fmt: skip
    return sentence[0].upper() + sentence[1:]
