"""Find facts in events by rules, without a model. It finds facts in English texts only, and rather misses one than
invents one.

The result for an event depends on it and on the few events before it, however many are read at once.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from engine.model.state import ItemState
from engine.text.english.grammar import HE_OR_SHE
from engine.text.entity_patterns import is_cut_name
from engine.text.fact_conversion import convert_fact, create_speech
from engine.text.fact_extractor import CONTEXT_EVENTS, NO_MESSAGES, ExtractedFact, Extraction, Messages
from engine.text.facts import Speech, extract_facts, extract_procedures, find_antecedents
from engine.text.speakers import is_from_person
from memql.catalog.predicates import PREDICATES, Predicate


class RuleFactExtractor:
    """Implements `FactExtractor`. It is always available."""

    method = "rules 8"
    is_slow = False

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
        messages: Messages = NO_MESSAGES,
    ) -> Extraction:
        """Return the facts in the new events. The rules know only built-in predicates."""
        facts: list[ExtractedFact] = []
        for number, event in enumerate(events):
            if event.id in new_events:
                context = events[max(0, number - CONTEXT_EVENTS) : number]
                if speech := create_speech(event, context, names, messages.get(event.id)):
                    facts += _read_event(event, speech, context)
        return Extraction(tuple(facts))

    def limit_calls(self, max_calls: int) -> RuleFactExtractor:
        """Return this extractor, which calls no model."""
        return self


def _read_event(event: ItemState, speech: Speech, context: Sequence[ItemState]) -> list[ExtractedFact]:
    if not is_from_person(event):
        # An assistant knows how things are done, but has no life, and invents or repeats those of others.
        told_facts = extract_procedures(speech)
    else:
        has_pronoun = context and HE_OR_SHE.search(speech.text)
        if has_pronoun and (previous := create_speech(context[-1], context[:-1], speech.names)):
            speech = replace(speech, antecedents=find_antecedents(previous))
        told_facts = extract_facts(speech)
    whole = (each for each in told_facts if not (each.object and is_cut_name(speech.text, each.object.end)))
    return [fact for each in whole if (fact := convert_fact(event, each))]
