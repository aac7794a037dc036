"""Choose the sentences of a section that the parser gets: those that may introduce a name, or state a fact about one.

A manual mostly tells its reader what to do, and names the same few things again and again. That gives no facts, and
known names are linked without the parser.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from engine.text.analyzer import STOP_WORDS
from engine.text.document_names import blank_addresses
from engine.text.english.grammar import DETERMINER, HE_OR_SHE, SECOND_PERSON
from engine.text.gazetteer import Lexicon
from engine.text.names.features import Dictionary
from engine.text.names.usage import is_frequent
from engine.text.parsing.names import GIVEN_NAMES
from engine.text.parsing.paragraphs import split_paragraphs
from engine.text.passages import Span
from engine.text.sentences import find_sentences

_WORD = re.compile(r"[^\W\d_][\w'’]*")
_CODE = re.compile(r"`[^`\n]*`")
_LABEL = re.compile(r"\*\*[^*\n]*\*\*|\[[^\]\n]*\]")
"""In a direction, a bold text is the label of a button, and the text of a link the title of a page."""
_NEXT_WORD = re.compile(r"(?:\*\*)? [^\W\d_]")
_FIGURE = re.compile(r"[ $€£]\d")
_MIN_STATEMENT_WORDS = 3
_SUBJECT_WORDS, _MANUAL_SUBJECT_WORDS = 6, 2
"""Words at the start of a sentence among which its subject is."""
_MIN_MANUAL_SECTIONS, _MANUAL_SHARE = 3, 1 / 3
_MAX_SHORT_WORDS = 12
"""Words of a statement that is parsed for a figure, or in a manual for known names. Longer ones give few facts."""


def is_manual(sections: Sequence[str]) -> bool:
    """Return whether so many sections of a document give directions that the others are a part of a manual too."""
    count = sum(map(_gives_directions, sections))
    return count >= max(_MIN_MANUAL_SECTIONS, _MANUAL_SHARE * len(sections))


def _gives_directions(text: str) -> bool:
    return "`" in text or SECOND_PERSON.search(text) is not None


def find_parsed_sentences(
    text: str, lexicons: Sequence[Lexicon], dictionary: Dictionary, *, is_in_manual: bool = False
) -> list[Span]:
    """Return the runs of sentences to parse. The `lexicons` have the names that are known.

    >>> from engine.text.gazetteer import EntityRef
    >>> names = Lexicon()
    >>> names.add("Aurora", EntityRef("Aurora"))
    >>> text = "You can stop Aurora. You may ask Okafor. Aurora replaces Lumo. The default is fine."
    >>> [text[start:end] for start, end in find_parsed_sentences(text, [names], lambda word: False)]
    ['You may ask Okafor. Aurora replaces Lumo.']
    """
    visible = blank_addresses(text)
    needs_parse = _SentenceTest(
        lexicons, dictionary, is_manual=is_in_manual or _gives_directions(text), finds_facts=not is_in_manual
    )

    runs = []
    for start, paragraph in split_paragraphs(text):
        spans = [(start + first, start + end) for first, end in find_sentences(paragraph)]
        for is_needed, group in groupby(spans, lambda span: needs_parse(_read(visible, span))):
            sentences = list(group)
            if is_needed:
                runs.append((sentences[0][0], sentences[-1][1]))
    return runs


def may_introduce_name(sentence: str, lexicons: Sequence[Lexicon], dictionary: Dictionary) -> bool:
    """Return whether a sentence has capitals that are neither a known name nor those of a common first word."""
    words = list(_WORD.finditer(sentence))
    names = list(_find_capitalized(sentence, words))
    if names and names[0][0] == 0 and _is_common_word(words[0][0].lower(), dictionary):
        del names[0][1][0]
    return any(name and not any(lexicon.get(" ".join(name)) for lexicon in lexicons) for _, name in names)


def _is_common_word(word: str, dictionary: Dictionary) -> bool:
    return word not in GIVEN_NAMES and (word in STOP_WORDS or is_frequent(word) or dictionary(word))


def _read(text: str, span: Span) -> str:
    """Return a sentence with the marks that enclose its first and last words."""
    start, end = span
    while start and text[start - 1] in "`*":
        start -= 1
    while end < len(text) and text[end] in "`*":
        end += 1
    return text[start:end]


class _SentenceTest:
    """Decides whether a sentence of one section is parsed. In a manual, which has code or addresses its reader, most
    capitals are those of settings and titles, so it takes more there. Unless it `finds_facts`, only new names and
    people count."""

    def __init__(
        self, lexicons: Sequence[Lexicon], dictionary: Dictionary, *, is_manual: bool, finds_facts: bool
    ) -> None:
        self._lexicons = lexicons
        self._dictionary = dictionary
        self._is_manual = is_manual
        self._finds_facts = finds_facts

    def __call__(self, sentence: str) -> bool:
        plain = _CODE.sub("_", sentence)
        unlabelled = _LABEL.sub("_", plain)
        opening = _WORD.search(plain)
        if opening is None or not _WORD.search(unlabelled):
            return False

        first_word = opening[0].lower()
        is_opening_word = first_word in STOP_WORDS or (self._is_manual and self._is_particle(first_word))
        is_command = not is_opening_word and self._dictionary(first_word) and not _may_be_subject(plain, opening)
        if is_command or is_opening_word:  # Any first word has a capital.
            plain = plain[: opening.start()] + first_word + plain[opening.end() :]
        is_direction = SECOND_PERSON.search(plain) is not None or (is_command and self._is_manual)
        if is_direction:
            plain = _LABEL.sub("_", plain)

        words = list(_WORD.finditer(plain))
        names = list(_find_capitalized(plain, words))
        if any(self._may_be_new(name) for _, name in names):
            return True
        if is_direction or "`" in sentence or len(words) < _MIN_STATEMENT_WORDS:
            return False

        is_short = self._finds_facts and len(words) <= _MAX_SHORT_WORDS
        if HE_OR_SHE.search(plain) or (is_short and _FIGURE.search(plain)):  # "The fee is 5 euros."
            return True
        if self._is_manual:
            return is_short and len(names) > 1 and names[0][0] < _MANUAL_SUBJECT_WORDS
        return bool(names) and names[0][0] < _SUBJECT_WORDS

    def _is_particle(self, word: str) -> bool:
        """Return whether a word is frequent, and yet not in the dictionary, which lacks adverbs and conjunctions."""
        return is_frequent(word) and word not in GIVEN_NAMES and not self._dictionary(word)

    def _may_be_new(self, words: Sequence[str]) -> bool:
        if any(lexicon.get(" ".join(words)) for lexicon in self._lexicons):
            return False
        if not self._is_manual:
            return True
        if len(words) > 1 and words[0].lower() in GIVEN_NAMES:
            return True
        return any(self._is_new_word(word) for word in words)

    def _is_new_word(self, word: str) -> bool:
        """Return whether a word looks like a name, unlike `Settings`, `ARN` or `CreateJob`, and is in no known one."""
        is_name = word.istitle() and (word.lower() in GIVEN_NAMES or not self._dictionary(word.lower()))
        return is_name and not any(each.get(word) or each.get_by_part(word) for each in self._lexicons)


def _may_be_subject(sentence: str, opening: re.Match[str]) -> bool:
    """Return whether a common word may be a name, as in "Mark leads the team", unlike "Mark the box" or "Note:"."""
    return bool(_NEXT_WORD.match(sentence, opening.end())) and not DETERMINER.match(sentence, opening.end() + 1)


def _find_capitalized(sentence: str, words: Sequence[re.Match[str]]) -> Iterator[tuple[int, list[str]]]:
    """Yield the runs of words with capitals, each with the number of its first word."""
    run: list[str] = []
    for number, match in enumerate(words):
        word = match[0].removesuffix("'s").removesuffix("’s")
        is_capitalized = word != word.lower() and word != "I"
        if run and not (is_capitalized and sentence[words[number - 1].end() : match.start()] == " "):
            yield number - len(run), run
            run = []
        if is_capitalized:
            run.append(word)
    if run:
        yield len(words) - len(run), run
