"""Find the events without a memory that an erasure of hidden messages has to reach: the calls of tools with their
results, and discarded answers."""

from collections.abc import Iterator, Sequence, Set
from itertools import pairwise

from engine.memory.forgetting.chat import read_terms
from engine.model.state import ItemState
from engine.text.roles import read_role
from engine.text.speakers import is_by_product, is_from_person

_READ_CHARACTERS = 20_000


def find_by_products(events: Sequence[ItemState], hidden_ids: Set[str], terms: Set[str]) -> Iterator[str]:
    """Yield their IDs among adjacent events: in each turn that has a hidden message, or in which they have one of the
    telling `terms`. All of a turn go together, since a model refuses a transcript with a call but no result."""
    starts = [index for index, event in enumerate(events) if is_from_person(event)]
    for turn in (events[start:end] for start, end in pairwise([0, *starts, len(events)])):
        calls = [call for call, result in pairwise(turn) if _is_result(result) and not is_from_person(call)]
        found = [event for event in turn if is_by_product(event) or event in calls or _is_result(event)]
        texts = (str(it.properties.get(name, ""))[:_READ_CHARACTERS] for it in found for name in ("content", "payload"))
        if any(event.id in hidden_ids for event in turn) or any(terms & read_terms(text) for text in texts):
            yield from (event.id for event in found)


def _is_result(event: ItemState) -> bool:
    return read_role(event.properties.get("role")) == "tool"
