"""An entity that supersedes another one takes over its names, and everything that refers to it."""

from datetime import UTC, datetime

import pytest

from engine.model.commands import (
    EventInput,
    Link,
    NameEntity,
    RecordEvents,
    Relate,
    Remember,
    RememberFact,
    SupersedeItem,
)
from engine.model.principal import Principal
from tests.harness.ledger import Ledger

NOON = datetime(2020, 3, 14, 12, tzinfo=UTC)


@pytest.fixture
def melanie(ledger: Ledger) -> tuple[str, str]:
    """The entities Melanie and Mel, who are the same person."""
    (melanie,) = ledger.write(NameEntity(name="Melanie", aliases=("Mel P.",))).ids
    (mel,) = ledger.write(NameEntity(name="Mel", aliases=("mel p.", "Melly"))).ids
    return melanie, mel


def neighbours(ledger: Ledger, id_: str, kind: str) -> list[str]:
    """Return the texts of the current items from which relations of this kind lead to an item."""
    item = ledger.index.item(id_)
    assert item
    roots = [end for _, end in ledger.adjacency.current_neighbours(kind, item.root, "in")]
    versions = ledger.index.items(map(ledger.index.newest_version, roots)).values()
    return sorted(str(version.properties["text"]) for version in versions if not version.retired)


def test_names_and_mentions_move_to_the_successor(ledger: Ledger, melanie: tuple[str, str]) -> None:
    """A relation that both have is kept once."""
    new, old = melanie
    both = (Link(kind="MENTIONS", target=new), Link(kind="MENTIONS", target=old))
    ledger.write(Remember(text="both", links=both))
    ledger.write(Remember(text="Mel paints", links=both[1:]))
    ledger.write(Relate(source=old, kind="SAME_AS", target=new))
    ledger.write(SupersedeItem(id=old, by=new))
    entity = ledger.index.item(new)
    assert entity
    assert entity.properties["aliases"] == ["Mel P.", "Mel", "Melly"]
    assert neighbours(ledger, new, "MENTIONS") == ["Mel paints", "both"]
    assert neighbours(ledger, old, "MENTIONS") == []
    assert ledger.adjacency.current_neighbours("SAME_AS", entity.root, "out") == []


def test_merge_that_would_close_a_cycle_is_refused(ledger: Ledger) -> None:
    """Acme is part of a group that is part of Acme Inc."""
    acme, group, inc = (ledger.write(NameEntity(name=name)).ids[0] for name in ("Acme", "Acme Group", "Acme Inc"))
    for source, target in ((acme, group), (group, inc)):
        ledger.write(Relate(source=source, kind="PART_OF", target=target))
    assert ledger.expect_refusal(SupersedeItem(id=acme, by=inc)) == [("CYCLE", "by")]


def test_facts_move_to_the_successor(ledger: Ledger, melanie: tuple[str, str]) -> None:
    """Unless their owner can't see it. A fact that both have gets the sources of both."""
    new, old = melanie
    events = ledger.write(RecordEvents(stream="s", events=(EventInput(content="a"), EventInput(content="b")))).ids
    for subject, event in zip((new, old), events, strict=True):
        links = (Link(kind="DERIVED_FROM", target=event, properties={"start": 0, "end": 1}),)
        ledger.write(RememberFact(subject=subject, predicate="likes", object="tea", valid_from=NOON, links=links))
    ledger.write(RememberFact(subject=new, predicate="lives_in", object="Porto", valid_from=NOON))
    ledger.write(RememberFact(subject=old, predicate="lives_in", object="Rome"))
    other = Principal("usr_other", admin=True)
    ledger.write(RememberFact(subject=old, predicate="has", object="a secret"), other)
    ledger.write(SupersedeItem(id=old, by=new))
    assert neighbours(ledger, new, "SUBJECT") == [
        "Melanie likes tea",
        "Melanie lives in Porto",
        "Melanie lives in Rome",
    ]
    assert neighbours(ledger, old, "SUBJECT") == ["Mel has a secret"]
    assert neighbours(ledger, events[0], "DERIVED_FROM") == neighbours(ledger, events[1], "DERIVED_FROM")
