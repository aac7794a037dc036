"""Read what a language model is told beside new events: the tenant's instructions and kinds, and the facts that the
events may change."""

from collections.abc import Sequence

from engine.lifecycle.insights.groups import GroupKey, group_versions
from engine.llm.fact_prompt import Background, KnownFact
from engine.llm.grounding import SourceWords
from engine.model.commands import CONSOLIDATION_ID
from engine.model.state import NEVER, ItemState
from engine.read.read_view import ReadView
from engine.text.event_text import read_content

INSTRUCTIONS = GroupKey(CONSOLIDATION_ID, "agent")
"""The owner and domain of the memories that are a tenant's instructions. Only administrators write for this owner."""
MAX_INSTRUCTION_CHARACTERS = 4_000
MAX_KNOWN_FACTS = 20
_MAX_CANDIDATES = 1_000
"""The newest facts of an owner and domain, among which they are chosen."""
_MAX_CHARACTERS = 400
"""Length of text and object up to which a fact is shown."""
_STATES = ("attribute", "preference", "relationship", "plan")
"""Categories of facts that can stop being true."""


def read_background(view: ReadView, events: Sequence[ItemState]) -> Background:
    """Return the background of new events that have one owner and domain."""
    kinds = {name: kind.description for name, kind in view.catalog.kinds.items() if kind.is_declared}
    memories = view.items(group_versions(view, INSTRUCTIONS, "Memory").tolist())
    text = "\n".join(str(memory.properties["text"]) for memory in memories if memory.valid_to == NEVER)
    return Background([text[:MAX_INSTRUCTION_CHARACTERS]] if text else (), kinds, _find_known_facts(view, events))


def _find_known_facts(view: ReadView, events: Sequence[ItemState]) -> list[KnownFact]:
    """Return facts that are valid at the first of some events with one owner and domain, and have these too. Those
    whose object the events name come first, then those that have one object at a time, each with the newest first."""
    first = events[0]
    versions = group_versions(view, GroupKey(first.owner, first.domain), "Fact")  # type: ignore[arg-type]
    facts = [
        _describe_fact(item)
        for item in view.items(versions[-_MAX_CANDIDATES:][::-1].tolist())
        if item.valid_from < first.valid_from < item.valid_to and item.properties.get("category") in _STATES
    ]
    words, predicates = SourceWords(map(read_content, events)), view.catalog.predicates
    functional = {name for name, predicate in predicates.items() if predicate.is_functional}
    short_facts = (fact for fact in facts if len(fact.text + fact.object) <= _MAX_CHARACTERS)
    ranked = sorted(short_facts, key=lambda fact: (not words.covers(fact.object), fact.predicate not in functional))
    return ranked[:MAX_KNOWN_FACTS]


def _describe_fact(item: ItemState) -> KnownFact:
    text, predicate, qualifier, object_ = (
        str(item.properties.get(name) or "") for name in ("text", "predicate", "qualifier", "object")
    )
    return KnownFact(text, predicate, qualifier or None, object_)
