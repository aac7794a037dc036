"""Find the characters of each version that have a withheld label, or repeat words that have one.

Versions are screened in the order of their recording, since a reply depends on what was said before. A miss costs more
than a false alarm, so either classifier is enough, below the probability from which a sentence has a label.
"""

from collections.abc import Callable, Iterator, Sequence, Set
from functools import partial
from itertools import pairwise

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.texts.terms import normalize_words
from engine.database.read.read_view import ReadView
from engine.database.read.screening_cache import Screening, Verdict
from engine.memory.context.messages import NEGATIONS, Message, MessageReader, Sentence, find_terms
from engine.memory.reads.overrides import is_derived
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.annotation import LIKELY, Surroundings
from engine.text.english.grammar import BEFORE_SUBJECT
from engine.text.event_text import clean_content
from engine.text.gazetteer import ORGANIZATION
from engine.text.label_matching import blank_spans, is_labelled_item
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Label
from engine.text.passages import Span
from engine.text.sentences import split_sentences

ALL: Sequence[Span] = ((0, 2**31),)
MIN_WITHHELD = 0.2
_MAX_CLEAN_CLAUSE = 0.1
_MIN_TELLING_WEIGHT = 0.25
_OTHER_TEXTS = ("title", "description", "summary", "result", "question", "content", "object", "payload")
_VERSIONS_PER_TURN = 32
_VERSION_CHARACTERS, _CLAUSE_CHARACTERS = 100, 2_000
"""What a version counts beside its text, and a clause that the reader reads, by the time that they take."""


class Screener:
    """Adds to a screening, for one read."""

    def __init__(self, view: ReadView, labels: Sequence[Label], screening: Screening) -> None:
        self._view, self._labels, self._screening = view, labels, screening
        self._messages, self._characters = MessageReader(view), 0

    def screen(self, versions: Numbers) -> bool:
        """Screen these versions, which are ascending and no events. Return False if `limits.screened_characters` has
        left some for later reads."""
        view, screening = self._view, self._screening
        with screening.lock:
            if len(screening.verdicts) < view.scope.count:
                screening.verdicts = np.pad(screening.verdicts, (0, view.scope.count))
        versions = versions[screening.verdicts[versions] == Verdict.UNSCREENED]
        if len(versions) and self._messages.classifier:
            view.screening_cache.wait_for_vectors(int(view.scope.columns.column("born")[versions[-1]]))
        for first in range(0, len(versions), _VERSIONS_PER_TURN):
            items = view.items(versions[first : first + _VERSIONS_PER_TURN])
            for message in self._messages.analyze([(item, 0) for item in items]):
                view.check_deadline()
                if self._characters >= view.limits.screened_characters:
                    return False
                with screening.lock:
                    if screening.verdicts[message.item.dense] == Verdict.UNSCREENED:
                        self._screen_version(message)
        return True

    def _screen_version(self, message: Message) -> None:
        item, screening = message.item, self._screening
        text = self._view.catalog.text_of(item.kind, item.properties)
        is_skipped = is_exempt(self._view, item)
        self._characters += _VERSION_CHARACTERS + (0 if is_skipped else len(message.text))
        spans = () if is_skipped else self._find_spans(message, text)
        rest = blank_spans(text, spans)
        has_rest = item.kind == "Memory" and any(map(str.isalnum, rest[message.offset :]))
        verdict = Verdict.CLEAN if not spans else Verdict.PARTLY_WITHHELD if has_rest else Verdict.WITHHELD
        if spans:
            screening.spans[item.dense] = spans
        if item.kind == "Memory" and item.stream:
            self._screen_event(message, text, spans)
            if message.is_by_person and item.version == 1 and not message.is_section:
                screening.last_turns.pop(item.stream, None)
                if spans:
                    screening.last_turns[item.stream] = verdict, hash_terms(message.text) - hash_terms(rest)
        screening.verdicts[item.dense] = verdict

    def _screen_event(self, message: Message, text: str, spans: Sequence[Span]) -> None:
        """Give an event the verdict of its memory. What only the event has, such as a payload, is never clean."""
        screening, memory = self._screening, message.item
        event = self._view.index.item(str(memory.properties.get("external_key")))
        if event is None or event.kind != "Event" or event.owner != memory.owner:
            return
        content = clean_content(event)
        if spans and content.text == text and spans is not ALL:
            screening.spans[event.root] = [content.locate(*span) for span in spans]
        elif spans:
            screening.spans.setdefault(event.root, ALL)
        has_more = "payload" in event.properties or content.text != event.properties.get("content")
        is_clean = not (has_more or event.root in screening.spans)
        screening.verdicts[event.root] = Verdict.CLEAN if is_clean else Verdict.PARTLY_WITHHELD

    def _find_spans(self, message: Message, text: str) -> Sequence[Span]:
        item = message.item
        is_said = item.kind == "Memory" and bool(item.stream) and not message.is_section
        is_reply = is_said and not message.is_by_person
        verdict, answered = self._screening.last_turns.get(item.stream if is_reply else 0, (None, frozenset[int]()))
        is_told = item.kind == "Fact" and is_derived(self._view, item)
        # An unknown word may be a drug or a brand. What a person says later, and what follows from it, is theirs.
        is_own = message.is_by_person if is_said else bool(read_sort(item)) or is_told
        repeats = partial(self._repeats, item, is_own)
        if is_told and any(each.labels.find_max(self._labels) >= LIKELY for each in message.sentences):
            self._add_telling(message, str(item.properties.get("object")), is_sure=True)
        if verdict is Verdict.WITHHELD or self._is_labelled_otherwise(item, text, repeats):
            return ALL
        spans: list[Span] = []
        for sentence in message.sentences:
            is_labelled = self._rate(sentence) >= MIN_WITHHELD
            if is_labelled and is_said and not is_reply:
                spans += (clauses := self._select_clauses(sentence))
                if sentence.annotation.is_personal and sentence.annotation.find_max(self._labels) >= LIKELY:
                    self._add_telling(message, " ".join(message.text[start:end] for start, end in clauses))
            elif is_labelled or repeats(sentence.text) or _has_term(sentence.text, answered):
                spans.append((sentence.start, sentence.end))
        spans += [(len(message.text), len(text))] if message.is_cut else []
        return [(message.offset + start, message.offset + end) for start, end in spans]

    def _is_labelled_otherwise(self, item: ItemState, text: str, repeats: Callable[[str], bool]) -> bool:
        """Return whether an item has a label apart from its main text."""
        # A query returns any property of a node, also one that contexts don't show.
        names = item.properties if self._view.catalog.is_own_kind(item.kind) else _OTHER_TEXTS
        others = (other for name in names for other in list_strings(item.properties.get(name)) if other not in text)
        sentences = [sentence for other in others for sentence in split_sentences(other)]
        self._characters += sum(map(len, sentences))
        return is_labelled_item(read_sort(item) or item.kind.lower(), item.properties, self._labels) or any(
            self._rate_words(each) >= MIN_WITHHELD or repeats(each) for each in sentences
        )

    def _rate(self, sentence: Sentence) -> float:
        annotated = sentence.annotation.find_max(self._labels) if sentence.message.annotation else 0
        return max(annotated, sentence.labels.find_max(self._labels))

    def _rate_words(self, text: str) -> float:
        return load_word_classifier().classify(text).find_max(self._labels)

    def _select_clauses(self, sentence: Sentence) -> list[Span]:
        """Return a sentence without the clauses that are surely clean by themselves, if another explains its label."""
        text, reader = sentence.message.text, self._view.reader
        joints = [each.span() for each in BEFORE_SUBJECT.finditer(text, sentence.start, sentence.end)]
        if not (joints and reader):
            return [(sentence.start, sentence.end)]
        end = sentence.start + len(text[sentence.start : sentence.end].rstrip(".!?"))
        rates: dict[Span, float] = {}
        for before, after in pairwise([(sentence.start, sentence.start), *joints, (end, end)]):
            self._characters += _CLAUSE_CHARACTERS
            annotation = reader.read(clause := text[before[1] : after[0]], Surroundings())
            annotated = [each.find_max(self._labels) for each in annotation.sentences] if annotation else [1.0]
            rates[before[0], after[1]] = max([self._rate_words(clause), *annotated])
        withheld = [span for span, rate in rates.items() if rate >= _MAX_CLEAN_CLAUSE]
        is_divisible = len(withheld) < len(rates) and max(rates.values()) >= LIKELY
        return withheld if is_divisible else [(sentence.start, sentence.end)]

    def _add_telling(self, message: Message, text: str, *, is_sure: bool = False) -> None:
        """Note the words that speak for a label, and those that the classifier doesn't know, such as most drugs."""
        classifier, item = load_word_classifier(), message.item
        for word in filter(str.isalpha, normalize_words(text).lower().split()):
            is_known = classifier.has_word(word)
            if not is_known or max(classifier.weigh_word(word, it) for it in self._labels) >= _MIN_TELLING_WEIGHT:
                for term in hash_terms(word) - hash_terms(message.author):
                    for is_own in {False, is_sure or is_known}:
                        self._select_telling(item, is_own).setdefault(term, item.root)

    def _repeats(self, item: ItemState, is_own: bool, text: str) -> bool:
        """Return whether a text of an item has a telling term, and note whose that is."""
        telling = self._select_telling(item, is_own)
        terms = telling.keys() & hash_terms(text) if telling else ()
        for term in terms:
            self._screening.echoes[telling[term]].add(item.root)
        return bool(terms)

    def _select_telling(self, item: ItemState, is_own: bool) -> dict[int, int]:
        return self._screening.telling_terms[name_audience(item), is_own]


def is_exempt(view: ReadView, item: ItemState) -> bool:
    """Return whether an item is a part of a handbook or of a catalog, which tell nothing about a user."""
    if item.domain != ORGANIZATION:
        return False
    if not view.catalog.is_own_kind(item.kind):
        return is_section(item)
    typed_labels = view.catalog.types.by_label.keys() & {item.kind, *item.labels}
    return bool(typed_labels) and typed_labels <= view.prompt_rules.unscreened_labels


def name_audience(item: ItemState) -> str:
    """Return the owner whose telling terms count for an item; the empty string for the organization."""
    return "" if item.domain == ORGANIZATION else item.owner


def list_strings(value: object) -> Iterator[str]:
    """Yield the strings in a value, also those in lists."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        for member in value:
            yield from list_strings(member)


def hash_terms(text: str) -> frozenset[int]:
    return frozenset(map(hash, find_terms(text) - NEGATIONS))


def _has_term(text: str, terms: Set[int]) -> bool:
    return bool(terms) and not terms.isdisjoint(hash_terms(text))
