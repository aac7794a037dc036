"""Find the threads that new messages begin or continue.

A matter becomes a thread when its person returns to it in another conversation, by its title or by words that they have
used for nothing else. Each message is decided from earlier ones only, so a replay gives what the live chat did.
"""

import re
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass, field
from itertools import islice

from engine.text.english import threads as english
from engine.text.labels.labels import Act
from engine.tracking.threads import passages
from engine.tracking.threads.thread import Archive, TrackedThread
from engine.tracking.threads.wording import MATTER_TERMS, MAX_CHARACTERS, find_words, read_wording
from engine.tracking.turns import PhraseModel, Source, Turn

_HITS, _MAX_QUERY_WORDS, _MAX_CANDIDATES = 6, 30, 2
_RARITY_HITS, _MAX_CHECKED_WORDS = 8, 6
_MIN_TITLE_TERMS, _MIN_TITLE_SHARE = 3, 0.75
_MIN_OPENING_TERMS = 12
"""A matter has details. With fewer words, it is a chore or an appointment."""
_SAME_SHARE = 0.25
"""The share of its terms from which a passage belongs to a thread that its conversation has already."""
_MIN_WEIGHT = 3
"""How many words of its own name a matter. One of its first sentence counts twice. An edit needs one less, and one
less again if the matter is a thread already."""
_SHORT_WORDS, _WEIGHT_PER_WORD = 8, 0.3
"""A longer message needs more for each further word, since it has some rare word in common with anything."""
_MAX_ANCHORS, _MAX_SORTS, _MAX_WORD_CHARACTERS = 20, 3, 30
_MAX_TITLE_CHARACTERS, _MAX_NAME_CHARACTERS = 80, 240
"""The length of a title that is a first sentence, and of one that the person gave."""


def may_concern_threads(turn: Turn, model: PhraseModel) -> bool:
    """Return whether a message may take up a matter, or says something just after one that may."""
    if all(map(passages.is_aside, passages.list_sentences(turn))):
        return False
    return any(map(_may_return, (turn, *islice(_list_previous(turn), passages.MAX_GAP))))


def find_related(turn: Turn, archive: Archive) -> list[Turn]:
    """Return the messages of other conversations to whose matter a message may return, the likeliest first."""
    if not _may_return(turn):
        return []
    words, titles = _read_words(turn), _read_titles(turn)
    query = " ".join(
        islice((word for term, word in words.items() if not titles or term in titles[0]), _MAX_QUERY_WORDS)
    )
    hits = archive.search(query, turn, _HITS) if query else []
    return [hit for hit in hits if hit.conversation != turn.conversation]


def extend_threads(
    known: Sequence[TrackedThread], turns: Sequence[Turn], archive: Archive, model: PhraseModel
) -> list[TrackedThread]:
    """Return the known threads with what these messages add to them, and then those that the messages begin."""
    tracker = _Tracker(archive, [_Matter(each.title, each.anchors, list(each.sources)) for each in known])
    for turn in turns:
        tracker.read(turn)
    return [TrackedThread(each.title, each.anchors, each.sources) for each in tracker.matters]


@dataclass(eq=False)
class _Matter:
    title: str
    anchors: Sequence[str]
    sources: list[Source]
    terms: set[str] = field(init=False)

    def __post_init__(self) -> None:
        self.terms = passages.list_terms(self.sources)

    def add(self, sources: Sequence[Source]) -> None:
        by_turn = {each.turn.id: each for each in (*sources, *self.sources)}
        self.sources = sorted(by_turn.values(), key=lambda each: each.turn.order)
        self.terms |= passages.list_terms(sources)

    @property
    def conversations(self) -> set[int]:
        return {each.turn.conversation for each in self.sources}


class _Tracker:
    def __init__(self, archive: Archive, matters: list[_Matter]) -> None:
        self._archive, self.matters = archive, matters
        self._by_turn = {source.turn.id: matter for matter in matters for source in matter.sources}

    def read(self, turn: Turn) -> None:
        previous = list(islice(_list_previous(turn), passages.MAX_GAP))
        current = next((self._by_turn[each.id] for each in previous if each.id in self._by_turn), None)
        if (matter := self._find_matter(turn, current)) and matter is not current:
            self._add(matter, [passages.cite_message(turn)])
        elif current and not passages.opens_other_matter(turn, current.terms):
            source = passages.cite_contribution(turn, current.terms, is_adjacent=previous[0].id in self._by_turn)
            self._add(current, [source] if source else [])

    def _add(self, matter: _Matter, sources: Sequence[Source]) -> None:
        if matter not in self.matters:
            self.matters.append(matter)
        matter.add([each for each in sources if each.turn.id not in self._by_turn])
        self._by_turn.update((each.turn.id, matter) for each in matter.sources)

    def _find_matter(self, turn: Turn, current: _Matter | None) -> _Matter | None:
        """Return the matter that a message names. While one is `current`, only another that is named by more does."""
        hits, titles = find_related(turn, self._archive), _read_titles(turn)
        if titles:
            is_title = any(read_wording(each).has(english.TITLE) for each in passages.list_sentences(turn))
            if current and (not is_title or _has_title(current.terms, titles[0])):
                return current
            return self._find_quoted(hits, titles[0], is_title=is_title)
        terms = _read_words(turn).keys()
        for matter in islice(self._list_matters(hits, frozenset()), _MAX_CANDIDATES):
            if current and len(terms & matter.terms) <= len(terms & current.terms) + 1:
                break
            if self._is_named(matter, turn) and not self._is_in_new_matter(turn):
                return matter
        return None

    def _find_quoted(self, hits: Sequence[Turn], quoted: Set[str], *, is_title: bool) -> _Matter | None:
        """Return the matter of the messages that have most of the quoted terms, unless they are of several."""
        counts = {hit: len(quoted & terms) for hit in hits if _has_title(terms := _read_words(hit).keys(), quoted)}
        best = sorted((hit for hit in counts if counts[hit] == max(counts.values())), key=lambda hit: hit.order)
        threads = {self._by_turn[hit.id] for hit in best if hit.id in self._by_turn}
        matters = threads or set(self._list_matters(best, quoted if is_title else frozenset()))
        return matters.pop() if len(matters) == 1 else None

    def _is_in_new_matter(self, turn: Turn) -> bool:
        """Return whether a message gives details of a matter that its conversation has begun. Those of two proposals
        have many words in common."""
        conversation = [each for each in self._archive.read_conversation(turn) if each.order <= turn.order]
        return bool(passages.find_opening(conversation, turn, as_new=True))

    def _list_matters(self, hits: Sequence[Turn], title: Set[str]) -> Iterator[_Matter]:
        """Yield the thread of each message, or the matter that it begins, once."""
        seen: set[str] = set()
        for hit in (each for each in hits if each.id not in seen):
            if matter := self._by_turn.get(hit.id) or self._open_matter(hit, title):
                seen.update(each.turn.id for each in matter.sources)
                yield matter

    def _open_matter(self, hit: Turn, title: Set[str]) -> _Matter | None:
        sources = passages.find_opening(self._archive.read_conversation(hit), hit)
        terms = passages.list_terms(sources)
        if len(terms) < _MIN_OPENING_TERMS or any(each.turn.id in self._by_turn for each in sources):
            return None
        for matter in () if title else self.matters:  # A long conversation takes up its matter many times.
            if hit.conversation in matter.conversations and len(terms & matter.terms) >= _SAME_SHARE * len(terms):
                return matter
        name = _cut_title(sources, title) if title else _choose_title(sources)
        return _Matter(name, _choose_anchors(name, sources), sources)

    def _is_named(self, matter: _Matter, turn: Turn) -> bool:
        """Return whether a message has enough words that its person has used only for this matter."""
        sentences = [each for each in passages.list_sentences(turn) if Act.TASTE not in each.labels]
        words = {term: word for each in sentences for term, word in read_wording(each).words.items()}
        shared = [term for term in words if term in matter.terms and term.isalpha()]
        weights = {term: self._weigh_word(words[term], matter, turn) for term in shared[:_MAX_CHECKED_WORDS]}
        names = find_words(" ".join(matter.anchors))
        weight = sum(weights.values()) + max((weights[term] for term in weights if term in names), default=0)
        is_edit = any(read_wording(each).is_edit and not passages.is_aside(each) for each in sentences)
        needed = _MIN_WEIGHT - is_edit - (is_edit and matter in self.matters)
        needed += bool(sorts := words.keys() & MATTER_TERMS) and sorts.isdisjoint(matter.terms)
        return weight >= needed + max(0, len(words) - _SHORT_WORDS) * _WEIGHT_PER_WORD

    def _weigh_word(self, word: str, matter: _Matter, before: Turn) -> float:
        """Return the square of the share of the conversations with a word that are about a matter. What was bought
        for it doesn't count against it."""
        hits = self._archive.search(word, before, _RARITY_HITS)
        others = {hit.conversation for hit in hits if hit.id in self._by_turn or not _is_amount(hit)}
        others.discard(before.conversation)
        return (len(others & matter.conversations) / max(1, len(others))) ** 2


def _may_return(turn: Turn) -> bool:
    return any(read_wording(each).may_return for each in passages.list_sentences(turn))


def _is_amount(turn: Turn) -> bool:
    return any(Act.AMOUNT in each.labels for each in passages.list_sentences(turn))


def _list_previous(turn: Turn) -> Iterator[Turn]:
    """Yield the person's messages just before one, the nearest first."""
    each: Turn | None = turn
    for _ in range(2 * passages.MAX_GAP):
        if (each := each and each.previous) and each.is_by_person and each.text.author == turn.text.author:
            yield each


def _read_words(turn: Turn) -> dict[str, str]:
    return {term: word for each in passages.list_sentences(turn) for term, word in read_wording(each).words.items()}


def _read_titles(turn: Turn) -> list[frozenset[str]]:
    """Return the terms of the phrases in quotation marks that may be the title of a matter."""
    wordings = [each for each in map(read_wording, passages.list_sentences(turn)) if each.may_return]
    return [terms for each in wordings for terms in each.quotations if len(terms) >= _MIN_TITLE_TERMS]


def _has_title(terms: Set[str], title: Set[str]) -> bool:
    return len(title & terms) >= _MIN_TITLE_SHARE * len(title)


def _cut_title(sources: Sequence[Source], title: Set[str]) -> str:
    """Return the words of a sentence from the first to the last of a title."""
    sentences = [sentence for each in sources for sentence in passages.list_cited(each)]
    text = max(sentences, key=lambda each: len(title & read_wording(each).words.keys())).text
    words = list(re.finditer(r"\w+(?:['’-]\w+)*", text[:MAX_CHARACTERS]))
    places = [each.span() for each in words if not title.isdisjoint(find_words(each[0]))] or [(0, len(text))]
    return _shorten(text[places[0][0] : places[-1][1]], _MAX_NAME_CHARACTERS)


def _choose_title(sources: Sequence[Source]) -> str:
    """Return the first sentence that tells which matter it is, and not only that there is a new one."""
    sentences = [sentence for each in sources for sentence in passages.list_cited(each)]
    telling = (each for each in sentences if len(read_wording(each).terms) > read_wording(each).is_opening)
    return _shorten(next(telling, sentences[0]).text, _MAX_TITLE_CHARACTERS)


def _choose_anchors(title: str, sources: Sequence[Source]) -> list[str]:
    """Return the nouns for the sort of a matter, and the words of its title and first message."""
    sorts = {term: word for each in sources for term, word in find_words(each.text).items() if term in MATTER_TERMS}
    words = find_words(" ".join([*islice(sorts.values(), _MAX_SORTS), title, sources[0].text])).values()
    return [word for word in words if word.isalpha() and len(word) <= _MAX_WORD_CHARACTERS][:_MAX_ANCHORS]


def _shorten(text: str, limit: int) -> str:
    text = " ".join(text.split())
    return text.rstrip(".!") if len(text) <= limit else f"{text[:limit].rsplit(' ', 1)[0]}…"
