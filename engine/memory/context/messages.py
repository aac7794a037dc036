"""Read the text of an item as sentences, with what can be told of each without the request."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise

import numpy as np
import orjson

from engine.database.projections.analysis_file import AnalysisKind
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.texts.terms import ANALYZER, normalize_words
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.projections.vectors.projection import SENTENCES
from engine.database.read.edited_messages import rank_memories
from engine.database.read.read_view import ReadView
from engine.database.search.duplicates import read_events
from engine.memory.context.packed_labels import pack_probabilities, round_labels, unpack_probabilities
from engine.memory.context.stored_analyses import StoredAnalyses
from engine.model.documents import (
    format_header,
    is_section,
    read_body,
    read_folder,
    read_headings,
    read_metadata,
    read_order,
)
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import LIKELY, SURELY_MATERIAL, Attribution, read_annotation
from engine.text.english import cues
from engine.text.english.grammar import FIRST_PERSON
from engine.text.event_attachments import DESCRIPTION, TRANSCRIPTION, UNREAD, read_reading_category
from engine.text.headings import clean_heading
from engine.text.labels.classifier import Classifier, Vector, find_classifier, load_word_classifier
from engine.text.labels.labels import COLUMNS, LABELS, MIN_PROBABILITY, MIN_SMALL_TALK, Act, Ask, Label, Labels, Subject
from engine.text.noise_filter import UNINFORMATIVE_WORDS, detect_noise
from engine.text.passages import Span
from engine.text.roles import read_role
from engine.text.section_markup import find_markup, is_markdown, remove_link_targets
from engine.text.speaker_labels import label_speaker
from memql.text.cleaning import CleanText, clean_markup, clean_message

SHORT_MESSAGE_CHARACTERS = 120
"""A message up to this length is one thought, and isn't cut."""
_WHOLE_CHARACTERS, _WINDOW_CHARACTERS = 32_000, 8_000
"""Of a text beyond the first, the second is read on each side of the match: more than a private key has."""
_HEAD_CHARACTERS = 1_000
_BEFORE_ALL = -(2**62)
_BYTES_PER_CHARACTER = 50
"""Memory of a message with all that is known about its sentences."""
_MAX_STORED_CHARACTERS = 8_000
"""Of a longer message, a read analyses only what it needs."""
_STORED_FLAGS = (
    "is_noise", "is_prose", "asks", "has_number",
    "is_in_own_words", "has_pasted_words", "is_sincere", "is_meant", "is_about_speaker", "may_open_fiction",
)  # fmt: skip
_FLAGS_OF_REPLIES = 4
"""The others are asked only of what people say."""
_ASK_COLUMNS = np.array([COLUMNS[ask] for ask in Ask])
_NAME = re.compile(r"(?<=[\w,] )[A-Z][\w-]{2,}")
_READING_LABELS = {
    TRANSCRIPTION: "{} (a recording, transcribed by a model)",
    DESCRIPTION: "picture (described by a model, not the user's words)",
    UNREAD: "attachment",
}


def find_terms(text: str) -> frozenset[str]:
    """Return the terms of the text index for those words of a text that say something."""
    return frozenset(_list_terms(text))


def find_phrases(text: str) -> frozenset[tuple[str, str]]:
    """Return the pairs of those terms that follow each other."""
    return frozenset(pairwise(_list_terms(text)))


def _list_terms(text: str) -> list[str]:
    words = (word for word in normalize_words(text).split() if word not in UNINFORMATIVE_WORDS)
    return ANALYZER.analyze(" ".join(words))


NEGATIONS = find_terms("no not never")
"""They have a meaning, but are no subject that two sentences could share."""


class Message(AnnotatedText):
    """The text of an item from the character `offset` on. `role` is empty if nobody said it in a conversation."""

    def __init__(
        self, item: ItemState, role: str, text: str, offset: int = 0, *, is_cut: bool = False, head: str = ""
    ) -> None:
        author = str(item.properties.get("author") or "")
        super().__init__(text, author, head=head, annotation=read_annotation(item.properties), offset=offset)
        self.item, self.role, self.is_cut, self.is_note = item, role, is_cut, not item.stream
        self.is_by_person = item.kind in ("Memory", "Event") and read_role(role or self.author) == "user"
        self.is_short = len(text) <= SHORT_MESSAGE_CHARACTERS
        self.is_section = is_section(item)
        self.order: tuple[int, float, int] = (
            (_BEFORE_ALL + item.stream, read_order(item), 0) if self.is_section else (item.valid_from, 0, item.root)
        )
        """Documents come first, each in its own order. Of other messages, the reader puts the rank in the middle."""
        self.vector_state = 0
        """The `vector_state` of the reader that has labelled it."""

    @cached_property
    def sentences(self) -> list[Sentence]:
        return [Sentence(self, number, *part) for number, part in enumerate(self._split())]

    @property
    def is_storable(self) -> bool:
        is_whole = not self.is_cut and len(self.text) <= _MAX_STORED_CHARACTERS
        return is_whole and self.item.kind == "Memory" and not self.is_section

    def label_with_vectors(self, classifier: Classifier, vectors: Mapping[int, Vector]) -> None:
        """Label the sentences that begin at these characters by their vectors too. The others have only their words."""
        for sentence in self.sentences:
            if sentence.start in vectors:
                sentence.labels = round_labels(classifier.classify(sentence.text, vectors[sentence.start]))

    def dump_analysis(self) -> bytes:
        """Return what takes time to compute about the sentences: a line of JSON, and the probabilities of labels."""
        rows = [self._dump_sentence(each) for each in self.sentences]
        labels = (pack_probabilities(each.labels.probabilities).tobytes() for each in self.sentences)
        return b"".join([orjson.dumps(rows), b"\n", *labels])

    def _dump_sentence(self, sentence: Sentence) -> tuple[object, ...]:
        is_clean = sentence.text == self.text[sentence.start : sentence.end]
        names = _STORED_FLAGS if self.is_by_person else _STORED_FLAGS[:_FLAGS_OF_REPLIES]
        flags = "".join(str(int(getattr(sentence, name))) for name in names)
        may_be_retracted = not self.is_by_person or sentence.retraction is not None
        terms = " ".join(sentence.ordered_terms)
        name_terms = " ".join(sentence.names)
        return sentence.start, sentence.end, int(is_clean), terms, name_terms, flags, int(may_be_retracted)

    def load_analysis(self, content: bytes) -> None:
        """Take the sentences from a result of `dump_analysis`."""
        rows, _, numbers = content.partition(b"\n")
        probabilities = unpack_probabilities(np.frombuffer(numbers, np.uint8)).reshape(-1, len(LABELS))

        self.sentences = []
        for number, (start, end, is_clean, terms, names, flags, may_be_retracted) in enumerate(orjson.loads(rows)):
            each = Sentence(self, number, start, end, self.text[start:end] if is_clean else self.excerpt(start, end))
            each.labels = Labels(probabilities[number])
            each.ordered_terms = terms.split()
            each.terms = frozenset(each.ordered_terms)
            each.names = frozenset(names.split())
            vars(each).update(zip(_STORED_FLAGS, (flag == "1" for flag in flags), strict=False))
            if not may_be_retracted:
                each.retraction = None
            self.sentences.append(each)

    def select(self, span: Span) -> list[Sentence]:
        """Return the sentences that overlap a span of the item's text."""
        start, end = span[0] - self.offset, span[1] - self.offset
        return [sentence for sentence in self.sentences[self.find_sentence(start) :] if sentence.start < end]

    @cached_property
    def speaker(self) -> str:
        speaker, label = label_speaker(self.author, self.role), _READING_LABELS.get(read_reading_category(self.item))
        return label.format(speaker) if label else speaker

    @cached_property
    def terms(self) -> frozenset[str]:
        return frozenset[str]().union(*(sentence.terms for sentence in self.sentences))

    @cached_property
    def heading_terms(self) -> frozenset[str]:
        """Those of a section's title and headings, and of its folders, which may tell what product it is about."""
        if not self.is_section:
            return frozenset()
        metadata = read_metadata(self.item)
        return find_terms(f"{read_folder(metadata)} {clean_heading(format_header(metadata))}")

    @cached_property
    def last_heading_terms(self) -> frozenset[str]:
        """Those of the heading right above a section, or else of its title."""
        metadata = read_metadata(self.item)
        headings = [str(metadata.get("title") or ""), *read_headings(metadata)]
        return find_terms(clean_heading(headings[-1]))

    @cached_property
    def _clean(self) -> CleanText:
        if self.is_section and is_markdown(str(read_metadata(self.item).get("source") or "")):
            return clean_markup(self.text, find_markup)
        return clean_message(self.text)


@dataclass(eq=False)
class Sentence(AnnotatedSentence):
    """A sentence of an item, with its terms in the text index."""

    message: Message

    @cached_property
    def labels(self) -> Labels:
        return round_labels(load_word_classifier().classify(self.text))

    @cached_property
    def lower(self) -> str:
        return self.text.lower().replace("’", "'")

    @cached_property
    def _cues(self) -> dict[int, bool]:
        return {}

    def has(self, cue: re.Pattern[str]) -> bool:
        if (has_cue := self._cues.get(id(cue))) is None:
            has_cue = self._cues[id(cue)] = cue.search(self.lower) is not None
        return has_cue

    @cached_property
    def has_number(self) -> bool:
        return self.has(cues.NUMBER)

    @cached_property
    def visible_text(self) -> str:
        """Its text; in a section, without the targets of links, whose words would match by chance."""
        return remove_link_targets(self.text) if self.message.is_section else self.text

    @cached_property
    def terms(self) -> frozenset[str]:
        return frozenset(self.ordered_terms)

    @cached_property
    def phrases(self) -> frozenset[tuple[str, str]]:
        return frozenset(pairwise(self.ordered_terms))

    @cached_property
    def ordered_terms(self) -> list[str]:
        return _list_terms(self.visible_text)

    @cached_property
    def names(self) -> frozenset[str]:
        """The terms of the words with a capital letter, except for the first."""
        return find_terms(" ".join(names)) if (names := _NAME.findall(self.text)) else frozenset()

    @cached_property
    def is_noise(self) -> bool:
        """Whether it has no word that means something by itself, such as "Yes" or "Thanks"."""
        return len(self.terms) < 2 and not self.message.is_section and detect_noise(self.text) is not None

    @cached_property
    def is_small_talk(self) -> bool:
        is_spoken = bool(self.message.item.stream) and not self.message.is_section
        return self.is_noise or (is_spoken and self.labels[Act.SMALLTALK] >= MIN_SMALL_TALK)

    @cached_property
    def asks(self) -> bool:
        """Whether it asks for something, with or without a question mark."""
        is_request = self.labels.probabilities[_ASK_COLUMNS].max() >= MIN_PROBABILITY
        return self.is_question or (self.message.is_by_person and bool(is_request))

    @cached_property
    def is_own(self) -> bool:
        """Whether a person says it in their own words, and hasn't pasted it."""
        return self.message.is_by_person and self.is_in_own_words

    @cached_property
    def is_meant(self) -> bool:
        """Whether it ranks as sincere, and nothing of it is pasted. A doubt whether it is material keeps facts from
        being derived, but must not keep the sentence from being found."""
        return not self.has_pasted_words and (self.is_sincere or self._is_doubtful_material)

    @property
    def _is_doubtful_material(self) -> bool:
        probability = self.annotation[Attribution.MATERIAL] if self.message.annotation else 0
        return LIKELY <= probability < SURELY_MATERIAL and not (self.retraction or self.is_in_quotes)

    @property
    def own_labels(self) -> dict[Label, float]:
        """Its acts and subjects. What a person doesn't say and mean can only be small talk."""
        acts = Act if self.message.is_by_person and not self.message.is_section and self.is_sincere else [Act.SMALLTALK]
        labels: list[Label] = [*acts, *Subject]
        return self.labels.select(labels)

    @cached_property
    def is_about_speaker(self) -> bool:
        return self.message.is_by_person and self.has(FIRST_PERSON)


def name_labels(sentences: Iterable[Sentence]) -> dict[str, float]:
    """Return the labels that any of these sentences has, each with its highest probability, the likeliest first."""
    labels: dict[str, float] = {}
    for label, probability in sorted(
        (pair for each in sentences for pair in each.own_labels.items()), key=lambda pair: -pair[1]
    ):
        labels.setdefault(label.value, round(probability, 2))
    return labels


def read_sentence_vectors(view: ReadView, model: str, width: int, dense_ids: Numbers, starts: Numbers) -> UnitVectors:
    """Return the vector of the sentence at a character of each version, or else that of its passage, or zeros."""
    return view.stores.vectors.locate_sentences(model, width, dense_ids, starts).read()


class MessageReader:
    """Reads the messages of one context, each once, and labels them by their stored vectors."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self._messages: dict[int, Message] = {}
        self.erasure_count = view.scope.columns.erasure_count
        self.model = view.embedder.model if view.embedder else "none"
        self.classifier = find_classifier(self.model)
        are_sections = view.scope.columns.are_put_sections  # Their labels don't depend on vectors.
        self.vector_state = view.stores.vectors.count_added(self.model, are_sections) if self.classifier else 0
        """It changes when older items get vectors, and with what is withheld. Cached labels hold while it stays."""
        if view.redact:
            self.vector_state = hash((self.vector_state, view.redaction_state))
        self.stored = StoredAnalyses(view, f"{self.model} {self.vector_state}" if self.classifier else "")
        self.table_characters = 0
        """How much it has analysed for tables of sentences."""
        self.lacks_table_rows = False
        """Whether that has reached its limit."""

    def read(self, dense_ids: Sequence[int]) -> list[Message]:
        """Return the messages of these visible versions."""
        if missing := [dense for dense in dense_ids if dense not in self._messages]:
            self.read_around([(item, 0) for item in self._view.items(missing)])
        return [self._messages[dense] for dense in dense_ids]

    def read_around(self, places: Sequence[tuple[ItemState, int]]) -> list[Message]:
        """Return the message of each item; of a long text, the part around this character."""
        for message in self.analyze([place for place in places if place[0].dense not in self._messages]):
            self._messages[message.item.dense] = message
            is_provisional = self._view.redact and message.item.kind == "Event"  # It is blank until it has a memory.
            if not (message.is_cut or is_provisional) and not self._view.is_granted(message.item):
                size = len(message.text) * _BYTES_PER_CHARACTER
                self._view.item_cache.add_analysis(message.item.dense, message, size, self.erasure_count)
        return [self._messages[item.dense] for item, _ in places]

    def analyze(self, places: Sequence[tuple[ItemState, int]], *, stores_analyses: bool = True) -> list[Message]:
        """Return messages like `read_around`, without keeping them in memory. To store an analysis, all of it must be
        computed, which takes twice as long as the labels and terms."""
        messages, new = [], []
        for item, character in places:
            message = self._view.item_cache.find_analysis(item.dense)
            if not (isinstance(message, Message) and message.vector_state == self.vector_state):
                new.append(message := self._create_message(item, character))
                message.vector_state = self.vector_state
            messages.append(message)
        if unranked := [message for message in new if not message.is_section]:
            ranks = rank_memories(self._view, np.array([message.item.root for message in unranked]))
            for message, rank in zip(unranked, ranks.tolist(), strict=True):
                message.order = message.item.valid_from, rank, message.item.root
        storable = {message.item.dense: message for message in new if message.is_storable}
        loaded = self.stored.read(AnalysisKind.MESSAGE, [*storable])
        for dense, content in loaded.items():
            storable.pop(dense).load_analysis(content)
        if self.classifier and (whole := [each for each in new if not (each.is_cut or each.item.dense in loaded)]):
            for message, vectors in self._read_vectors(whole).items():
                message.label_with_vectors(self.classifier, vectors)
        if stores_analyses:
            self.stored.write(AnalysisKind.MESSAGE, ((dense, each.dump_analysis()) for dense, each in storable.items()))
        return messages

    def _read_vectors(self, messages: Sequence[Message]) -> Mapping[Message, Mapping[int, Vector]]:
        """Return the vectors that stand for one sentence alone, by its first character."""
        assert self._view.embedder
        vectors: defaultdict[Message, dict[int, Vector]] = defaultdict(dict)
        for suffix in ("", SENTENCES):
            wanted = [each for each in messages if not each.is_section and (len(each.sentences) > 1) == bool(suffix)]
            dense_ids = np.array([each.item.dense for each in wanted], np.int64)
            rows = self._view.stores.vectors.passage_rows(self.model + suffix, self._view.embedder.width, dense_ids)
            for index, start, vector in zip(rows.indexes.tolist(), rows.starts.tolist(), rows.vectors, strict=True):
                message = wanted[index]
                vectors[message].setdefault(start if suffix else len(message.text) - len(message.text.lstrip()), vector)
        return vectors

    def _create_message(self, item: ItemState, character: int) -> Message:
        text = self._view.catalog.text_of(item.kind, item.properties)
        reach = _WINDOW_CHARACTERS if len(text) > _WHOLE_CHARACTERS else len(text)
        start, end = max(0, min(character, len(text)) - reach), character + reach
        header_size = len(text) - len(read_body(item)) if is_section(item) else 0
        start = max(start, header_size)
        return Message(
            item,
            read_message_role(self._view, item),
            text[start:end],
            start,
            is_cut=start > header_size or end < len(text),
            head=text[:start][:_HEAD_CHARACTERS],
        )


def read_message_role(view: ReadView, item: ItemState) -> str:
    """Return the role of whoever said it. The memories of the first release have that only in their event."""
    has_speaker = not item.stream or "role" in item.properties or "author" in item.properties
    source = item if has_speaker else read_events(view, [item])[0]
    return str(source.properties.get("role") or "")


def label_sentences(view: ReadView, item: ItemState) -> list[tuple[str, dict[str, float]]]:
    """Return the text of each sentence of an item, with the probabilities of its labels."""
    (message,) = MessageReader(view).analyze([(item, 0)])
    return [(each.text, name_labels([each])) for each in message.sentences]
