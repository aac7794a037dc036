"""A matter that goes on over several conversations, the words that name it, and where its messages are found."""

import re
from collections import Counter
from collections.abc import Sequence, Set
from dataclasses import dataclass
from itertools import chain, islice
from typing import Protocol

from engine.memory.tracking.threads import passages
from engine.memory.tracking.threads.wording import MATTER_TERMS, MAX_CHARACTERS, find_words, read_wording
from engine.memory.tracking.turns import Source, Turn
from engine.text.english import threads as english
from engine.text.labels.labels import Subject
from engine.text.passages import Span

_MAX_ANCHORS, _MAX_SORTS, _MAX_WORD_CHARACTERS = 30, 5, 30
_MAX_TITLE_CHARACTERS, _MAX_NAME_CHARACTERS = 80, 240
"""The length of a title that is a first sentence, and of one that the person gave."""
_FIRST_SOURCES = 3


@dataclass(frozen=True, slots=True)
class TrackedThread:
    """`anchors` are the words and phrases of its person by which later messages name it. `sources` are the sentences
    that add to it or change it, in order. No two threads begin at the same character of a message."""

    title: str
    anchors: Sequence[str]
    sources: Sequence[Source]


class Archive(Protocol):
    """All that one person has said. Each call takes about a millisecond."""

    def search(self, words: str, before: Turn, limit: int) -> list[Turn]:
        """Return the person's messages before one that match the words best, by BM25."""
        ...

    def read_conversation(self, turn: Turn) -> list[Turn]:
        """Return the person's messages in the conversation of one, in order; of a long one, those around it."""
        ...


class Matter:
    """A thread, or a passage that may become one. `sources` are in order. `terms` are all of theirs, `names` those of
    the first, and `sorts` the nouns for its sort by their terms."""

    def __init__(self, title: str, sources: Sequence[Source]) -> None:
        self.title = title
        self.sources: list[Source] = []
        self.terms: set[str] = set()
        self.conversations: set[int] = set()
        self.add(sources)

    def add(self, sources: Sequence[Source]) -> None:
        self.sources = sorted([*self.sources, *sources], key=lambda each: each.turn.order)
        self.terms |= passages.list_terms(sources)
        self.conversations.update(each.turn.conversation for each in sources)

    @property
    def names(self) -> set[str]:
        return passages.list_terms(self.sources[:1])

    @property
    def is_trip(self) -> bool:
        return any(Subject.TRAVEL in each.labels for each in passages.list_cited(self.sources[:_FIRST_SOURCES]))

    @property
    def sorts(self) -> dict[str, str]:
        return _find_sorts(self.sources[:_FIRST_SOURCES]) | find_words(english.TRIP if self.is_trip else "")

    def list_anchors(self) -> list[str]:
        """Return the nouns for its sort, the words of its title, those with which several of its conversations take it
        up, and those of its first message."""
        firsts = {each.turn.conversation: find_words(each.text) for each in reversed(self.sources)}
        counts = Counter(term for words in firsts.values() for term in words)
        repeated = [word for words in firsts.values() for term, word in words.items() if counts[term] > 1]
        texts = [*islice(self.sorts.values(), _MAX_SORTS), self.title, *repeated[:_MAX_ANCHORS], self.sources[0].text]
        words = find_words(" ".join(texts)).values()
        return [word for word in words if word.isalpha() and len(word) <= _MAX_WORD_CHARACTERS][:_MAX_ANCHORS]


def cut_title(sources: Sequence[Source], title: Set[str]) -> str:
    """Return the words of a sentence from the first to the last of a title."""
    text = max(passages.list_cited(sources), key=lambda each: len(title & read_wording(each).words.keys())).text
    return _cut_text(text, title)


def _cut_text(text: str, title: Set[str]) -> str:
    words = list(re.finditer(r"\w+(?:['’-]\w+)*", text[:MAX_CHARACTERS]))
    places = [(each.span(), terms) for each in words if (terms := title & find_words(each[0]).keys())]
    if not places:
        return _shorten(text, _MAX_NAME_CHARACTERS)

    # A word of the title may also stand before it, as the year in a date does.
    while places[0][1] <= set[str]().union(*(terms for _, terms in places[1:])) and _is_apart(text, places):
        del places[0]
    return _shorten(text[places[0][0][0] : places[-1][0][1]], _MAX_NAME_CHARACTERS)


def _is_apart(text: str, places: Sequence[tuple[Span, Set[str]]]) -> bool:
    """Return whether words with a meaning stand between the first two places."""
    (_, end), (start, _) = (span for span, _ in places[:2])
    return bool(find_words(text[end:start]))


def choose_title(sources: Sequence[Source], turn: Turn) -> str:
    """Return the words by which `turn` returns to a passage, if they tell which matter it is. Otherwise return the
    first sentence that does, from the noun for its sort on."""
    names, sort = passages.list_terms(sources[:1]), next(iter(_find_sorts(sources[:1]).values()), "")
    for sentence in passages.list_sentences(turn):
        wording = read_wording(sentence)
        for phrase in wording.references:
            terms, start = find_words(phrase).keys(), wording.text.find(phrase)
            if start >= 0 and terms & names - MATTER_TERMS:
                title = _cut_text(sentence.text[start : start + len(phrase)], terms & (names | MATTER_TERMS))
                return title if terms & MATTER_TERMS else f"{title} {sort}".strip()
    texts = [
        each.text[:MAX_CHARACTERS]
        for each in passages.list_cited(sources)
        if len(read_wording(each).terms) > read_wording(each).is_opening
    ]
    phrases = (each[0] for text in texts[:_FIRST_SOURCES] for each in english.DESCRIBED_MATTER.finditer(text))
    telling = (each for each in phrases if find_words(each).keys() - MATTER_TERMS)
    return _shorten(next(chain(telling, texts), sources[0].text), _MAX_TITLE_CHARACTERS)


def _find_sorts(sources: Sequence[Source]) -> dict[str, str]:
    words = (read_wording(sentence).words for sentence in passages.list_cited(sources))
    return {term: word for each in words for term, word in each.items() if term in MATTER_TERMS}


def _shorten(text: str, limit: int) -> str:
    text = " ".join(text.split())
    return text.rstrip(".!") if len(text) <= limit else f"{text[:limit].rsplit(' ', 1)[0]}…"
