"""spaCy's English pipeline, loaded at its first use. This is the only module that imports spaCy."""

import sys
import threading
import warnings
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple

from engine.runtime.priorities import current_turn
from engine.runtime.refusals import unwrap
from engine.runtime.turns import TURN_CHARACTERS, InTurns, finish
from engine.text.annotated_text import AnnotatedText
from engine.text.english.grammar import SHORT_FORMS
from engine.text.english.names import INFLECTIONS
from engine.text.model_inputs import find_parsed_runs
from engine.text.parse_tree import ParsedText, Sentence, Token
from engine.text.parsing.model_files import PACKAGE, TESTED_VERSION, identify_version
from engine.text.parsing.name_verbs import reparse_names
from engine.text.parsing.paragraphs import MASK_AS_WORD, is_english, split_paragraphs
from engine.text.parsing.repairs import repair_parse
from engine.text.passages import Span as Characters
from memql.errors import Refusal, unavailable
from memql.text.secrets import MASK

if TYPE_CHECKING:
    from spacy.language import Language
    from spacy.tokens import Doc, Span

MAX_PARSED_CHARACTERS = 50_000
"""Characters of one text that are parsed, in a few seconds. A longer text is a document rather than speech."""
_INFO_MODULE = "spacy.cli.info"
_INSTALL_HINT = "run `memql parser install`, or set `fact_extractor` to rules"
type _FindRuns = Callable[[AnnotatedText], Sequence[Characters]]
"""Returns the runs of sentences of a message that are parsed."""


class _Paragraph(NamedTuple):
    """A part of a text from the character `start` on, and the list to which its sentences are added."""

    text: str
    start: int
    results: list[Sentence]


class Parser:
    """Parses texts with the model in `directory`. Safe to use from any thread."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.problem: Refusal | None = None
        """Why the model could not be loaded the last time."""
        self._version: str | None = None
        self._pipeline: Language | None = None
        self._dictionary: frozenset[str] = frozenset()
        self._lock = threading.Lock()

    @property
    def untested_model(self) -> str | None:
        """The name and version of the model; None if it is the tested one, or missing."""
        self._version = self._version or identify_version(self.directory)
        return None if self._version in (None, TESTED_VERSION) else f"{PACKAGE} {self._version}"

    def load(self) -> Refusal | None:
        """Load the model unless it is loaded, which takes some seconds and 150 MB."""
        with self._lock:
            if self._pipeline is None:
                try:
                    pipeline = _load_pipeline(self.directory)
                    index = pipeline.get_pipe("lemmatizer").lookups.get_table("lemma_index")  # type: ignore[attr-defined]
                    self._dictionary = frozenset(word for part in ("noun", "verb", "adj") for word in index[part])
                    self._version = identify_version(self.directory)  # It may have been replaced since the start.
                    self._pipeline, self.problem = pipeline, None
                except Exception as error:  # spaCy passes on the errors of whatever reads a damaged file.
                    cause = f"{type(error).__name__}: {str(error).partition(chr(10))[0][:200]}"
                    message = f"the parser's model in {self.directory} can't be loaded ({cause})"
                    self.problem = unavailable("PARSER_UNAVAILABLE", message, _INSTALL_HINT)
            return self.problem

    def is_common_word(self, word: str) -> bool:
        """Return whether the model's dictionary has a word in lower case, or its stem. Raise `RefusedError` if the
        model can't be loaded."""
        if not self._dictionary:
            unwrap(self.load())
        stems = (word.removesuffix(ending) + rest for ending, rest in INFLECTIONS if word.endswith(ending))
        return word in self._dictionary or any(len(stem) > 2 and stem in self._dictionary for stem in stems)

    def is_in_dictionary(self, word: str) -> bool:
        """Return whether a word in lower case is a noun, a verb or an adjective. If the model can't be loaded, any word
        may be one."""
        if not self._dictionary and not self.problem:
            self.load()
        return word in self._dictionary or not self._dictionary

    def parse(self, texts: Sequence[str]) -> list[ParsedText] | Refusal:
        """Return the sentences of each text, or a refusal if the model can't be loaded."""
        return finish(self._parse_in_turns([(text, [(0, len(text))]) for text in texts]))

    def parse_messages(
        self, messages: Sequence[AnnotatedText], find_runs: _FindRuns = find_parsed_runs
    ) -> InTurns[None]:
        """Set the `parse` of each message that lacks one, with only the sentences that may give a fact or a name. Take
        a turn for each few paragraphs. Raise `RefusedError` if the model can't be loaded."""
        new = [each for each in messages if each.parse is None]
        texts = [(each.text, find_runs(each.shorten(MAX_PARSED_CHARACTERS))) for each in new]
        for message, parsed in zip(new, unwrap((yield from self._parse_in_turns(texts))), strict=True):
            message.parse = parsed

    def _parse_in_turns(self, texts: Sequence[tuple[str, Sequence[Characters]]]) -> InTurns[list[ParsedText] | Refusal]:
        """Parse the given characters of each text, as far as they are in English paragraphs."""
        results: list[ParsedText] = []
        calls: list[list[_Paragraph]] = []
        characters = TURN_CHARACTERS
        for text, runs in texts:
            results.append(ParsedText(sentences := list[Sentence](), foreign := list[Characters]()))
            for start, paragraph in split_paragraphs(text[:MAX_PARSED_CHARACTERS]):
                if not is_english(paragraph):
                    foreign.append((start, start + len(paragraph)))
                    continue
                for first, end in runs:
                    if (part := paragraph[max(0, first - start) : max(0, end - start)]).strip():
                        if characters >= TURN_CHARACTERS:
                            calls.append([])
                            characters = 0
                        calls[-1].append(_Paragraph(part, max(first, start), sentences))
                        characters += len(part)
        if calls and (refusal := self.load()):
            return refusal
        for number, call in enumerate(calls):
            if number:
                yield
            current_turn().give_way()
            self._parse_paragraphs(call)
        return results

    def _parse_paragraphs(self, paragraphs: Sequence[_Paragraph]) -> None:
        assert self._pipeline
        sentences: list[tuple[list[Sentence], list[Token]]] = []
        # Without the zone, spaCy would keep each word that it has ever seen.
        with self._lock, self._pipeline.memory_zone():
            documents = list(self._pipeline.pipe([each.text for each in paragraphs], disable=["ner"]))
            # Recognizing entities is half of the work, and few paragraphs without a proper noun turn out to need it.
            recognizer: Any = self._pipeline.get_pipe("ner")
            with_names = set(recognizer.pipe(each for each in documents if any(word.pos_ == "PROPN" for word in each)))
            for (paragraph, start, results), document in zip(paragraphs, documents, strict=True):
                types = _EntityTypes(
                    [word.ent_type_ for word in document] if document in with_names else [],
                    partial(self._recognize_entities, paragraph, [word.is_sent_start for word in document]),
                )
                name_parts = reparse_names(self._pipeline, document)
                for span in _join_sentences(document):
                    sentences.append((results, _convert_tokens(span, start, self._dictionary, types, name_parts)))
        for results, tokens in sentences:  # Without the lock, since a repair may ask for entities.
            if tokens:
                results.append(_create_sentence(tokens))

    def _recognize_entities(self, paragraph: str, sentence_starts: Sequence[bool | None]) -> list[str]:
        """Return the entity type of each token. Of the parse, the model uses only where sentences start."""
        assert self._pipeline
        with self._lock, self._pipeline.memory_zone():
            document = self._pipeline.make_doc(paragraph)
            for word, is_start in zip(document, sentence_starts, strict=True):
                word.is_sent_start = is_start
            return [word.ent_type_ for word in self._pipeline.get_pipe("ner")(document)]


@dataclass(slots=True)
class _EntityTypes:
    """The entity types of the tokens of a paragraph. If `types` is empty, they are recognized at their first use."""

    types: Sequence[str]
    recognize: Callable[[], Sequence[str]]

    def find(self, index: int) -> str:
        self.types = self.types or self.recognize()
        return self.types[index]


def _load_pipeline(directory: Path) -> Language:
    # For `spacy.info` alone, spaCy would import its command line and two HTTP clients, in half the time of its import.
    is_first_import = "spacy" not in sys.modules
    if is_first_import:
        vars(sys.modules.setdefault(_INFO_MODULE, ModuleType(_INFO_MODULE))).setdefault("info", None)
    try:
        import spacy
        from spacy.tokenizer import Tokenizer  # type: ignore[import-not-found]
        from thinc.api import use_ops
    finally:
        if is_first_import:
            sys.modules.pop(_INFO_MODULE, None)

    # spaCy reads older models all the same, and `untested_model` names them.
    warnings.filterwarnings("ignore", r"\[W095\]")
    # The model's files replace all rules of the tokenizer, so those of the default one need not be compiled.
    spacy.util.registry.tokenizers.register("memql.empty", func=lambda: lambda pipeline: Tokenizer(pipeline.vocab))
    config = {"nlp": {"tokenizer": {"@tokenizers": "memql.empty"}}}
    # spaCy's own library for matrices has no fast code for many processors, and then takes twice as long as NumPy.
    with use_ops("numpy", use_blis=False):
        return spacy.load(directory, exclude=["senter"], config=config)


def _join_sentences(document: Doc) -> list[Span]:
    """Return the sentences. Where the parser has ended one that the writer hasn't, the rest may still restrict it."""
    spans: list[Span] = []
    for span in document.sents:
        last = spans[-1][-1].text[-1] if spans else "."
        if last == "," or (last.isalnum() and (span[0].text == "I" or not span[0].is_title)):
            spans[-1] = document[spans[-1].start : span.end]
        else:
            spans.append(span)
    return spans


def _convert_tokens(
    span: Span, offset: int, dictionary: frozenset[str], types: _EntityTypes, name_parts: set[int]
) -> list[Token]:
    """Return a sentence without its white space, as plain objects that outlive the memory zone."""
    words = [word for word in span if not word.is_space]
    indexes = {word.i: index for index, word in enumerate(words)}
    return [
        Token(
            text=word.text.replace(MASK_AS_WORD, MASK),
            lemma=SHORT_FORMS.get(word.lower_, word.lemma_.lower())
            if word.pos_ in ("VERB", "AUX")
            else word.lemma_.lower(),
            pos=word.pos_,
            tag=word.tag_,
            dep=word.dep_,
            find_entity_type=partial(types.find, word.i),
            is_common=not dictionary.isdisjoint(
                (word.lower_, word.lower_.removesuffix("s"), word.lemma_ if word.pos_ in ("VERB", "AUX") else "")
            ),
            start=offset + word.idx,
            end=offset + word.idx + len(word.text),
            index=index,
            head=indexes.get(word.head.i, index),
            first=index,
            last=index,
            is_name_part=word.i in name_parts,
        )
        for index, word in enumerate(words)
    ]


def _create_sentence(tokens: list[Token]) -> Sentence:
    """Repair the parse, and give each token its children and the ends of its phrase."""
    repair_parse(tokens)
    for token in tokens:
        ancestors = {token}
        head = tokens[token.head]
        while head not in ancestors:
            head.first, head.last = min(head.first, token.index), max(head.last, token.index)
            ancestors.add(head)
            head = tokens[head.head]
        if head is token:  # It is the root, or a repair has made a cycle.
            token.head = token.index
        else:
            tokens[token.head].children.append(token)
    return Sentence(tokens)
