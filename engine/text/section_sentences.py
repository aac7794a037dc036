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
from engine.text.parsing.paragraphs import split_paragraphs
from engine.text.passages import Span
from engine.text.sentences import find_sentences

_WORD = re.compile(r"[^\W\d_][\w'’]*")
_CODE = re.compile(r"`[^`\n]*`")
_LABEL = re.compile(r"\*\*[^*\n]*\*\*|\[[^\]\n]*\]")
"""In a direction, a bold text is the label of a button, and the text of a link the title of a page."""
_NEXT_WORD = re.compile(r"(?:\*\*)? [^\W\d_]")
_MIN_STATEMENT_WORDS = 3
_SUBJECT_WORDS = 6
"""Words at the start of a sentence among which its subject is."""


def find_parsed_sentences(text: str, lexicons: Sequence[Lexicon], dictionary: Dictionary) -> list[Span]:
    """Return the runs of sentences to parse. The `lexicons` have the names that are known.

    >>> from engine.text.gazetteer import EntityRef
    >>> names = Lexicon()
    >>> names.add("Aurora", EntityRef("Aurora"))
    >>> text = "You can stop Aurora. You may ask Okafor. Aurora stores its logs. The default is 7."
    >>> [text[start:end] for start, end in find_parsed_sentences(text, [names], lambda word: False)]
    ['You may ask Okafor. Aurora stores its logs.']
    """
    visible = blank_addresses(text)
    runs = []
    for start, paragraph in split_paragraphs(text):
        spans = [(start + first, start + end) for first, end in find_sentences(paragraph)]
        for is_needed, group in groupby(spans, lambda span: _needs_parse(_read(visible, span), lexicons, dictionary)):
            sentences = list(group)
            if is_needed:
                runs.append((sentences[0][0], sentences[-1][1]))
    return runs


def _read(text: str, span: Span) -> str:
    """Return a sentence with the marks that enclose its first and last words."""
    start, end = span
    while start and text[start - 1] in "`*":
        start -= 1
    while end < len(text) and text[end] in "`*":
        end += 1
    return text[start:end]


def _needs_parse(sentence: str, lexicons: Sequence[Lexicon], dictionary: Dictionary) -> bool:
    plain = _CODE.sub("_", sentence)
    opening = _WORD.search(plain)
    if opening is None:
        return False

    is_command = dictionary(opening[0].lower()) and not _may_be_subject(plain, opening)
    is_direction = SECOND_PERSON.search(plain) is not None
    if is_command or opening[0].lower() in STOP_WORDS:  # Any first word has a capital.
        plain = plain[: opening.start()] + opening[0].lower() + plain[opening.end() :]
    if is_direction:
        plain = _LABEL.sub("_", plain)

    words = list(_WORD.finditer(plain))
    names = list(_find_capitalized(plain, words))
    if not all(_is_known(name, lexicons) for _, name in names):
        return True

    is_statement = not is_direction and "`" not in sentence and len(words) >= _MIN_STATEMENT_WORDS
    return is_statement and bool(HE_OR_SHE.search(plain) or (names and names[0][0] < _SUBJECT_WORDS))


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


def _is_known(words: Sequence[str], lexicons: Sequence[Lexicon]) -> bool:
    """Return whether some words are the name of an entity."""
    return any(lexicon.get(" ".join(words)) for lexicon in lexicons)
