"""Find the threads that new messages begin or continue.

A matter becomes a thread when its person returns to it in another conversation, by its title or by the signs that
`score_return` weighs. Each message is decided from earlier ones only, so a replay gives what the live chat did.
"""

from collections.abc import Iterator, Sequence, Set
from itertools import islice, zip_longest

from engine.memory.tracking.threads import passages
from engine.memory.tracking.threads.signs import score_return
from engine.memory.tracking.threads.thread import Archive, Matter, TrackedThread, choose_title, cut_title
from engine.memory.tracking.threads.wording import read_wording
from engine.memory.tracking.turns import PhraseModel, Source, Turn
from engine.text.english import threads as english

_HITS, _MAX_QUERY_WORDS, _MAX_CANDIDATES = 8, 30, 3
_MIN_TITLE_TERMS, _MIN_TITLE_SHARE = 3, 0.75
_MIN_OPENING_TERMS = 8
"""A matter has details. With fewer words, it is a chore or an appointment."""
_SAME_SHARE = 0.25
"""The share of its terms from which a passage belongs to a thread that its conversation has already."""
_REACH = 4
"""How many messages after one that may return to a matter are read."""


def may_concern_threads(turn: Turn, model: PhraseModel) -> bool:
    """Return whether a message may take up a matter, or says something just after one that may."""
    if all(map(passages.is_aside, passages.list_sentences(turn))):
        return False
    return any(map(passages.may_return, (turn, *islice(_list_previous(turn), _REACH))))


def find_related(turn: Turn, archive: Archive) -> list[Turn]:
    """Return the messages of other conversations to whose matter a message may return, the likeliest first."""
    if not passages.may_return(turn):
        return []
    words, titles = passages.read_words(turn), _read_titles(turn)
    queries = (
        [[word for term, word in words.items() if term in titles[0]]]
        if titles
        else [[*passages.read_reference(turn).values()], [*words.values()]]
    )
    texts = dict.fromkeys(" ".join(each[:_MAX_QUERY_WORDS]) for each in queries if each)
    results = [archive.search(text, turn, _HITS) for text in texts]
    hits = dict.fromkeys(hit for rank in zip_longest(*results) for hit in rank if hit)
    return [hit for hit in hits if hit.conversation != turn.conversation]


def extend_threads(known: Sequence[TrackedThread], turns: Sequence[Turn], archive: Archive) -> list[TrackedThread]:
    """Return the known threads with what these messages add to them, and then those that the messages begin."""
    tracker = _Tracker(archive, [Matter(each.title, each.sources) for each in known])
    for turn in turns:
        tracker.read(turn)
    return [TrackedThread(each.title, each.list_anchors(), each.sources) for each in tracker.matters]


class _Tracker:
    def __init__(self, archive: Archive, matters: list[Matter]) -> None:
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

    def _add(self, matter: Matter, sources: Sequence[Source]) -> None:
        if matter not in self.matters:
            self.matters.append(matter)
        matter.add([each for each in sources if each.turn.id not in self._by_turn])
        self._by_turn.update((each.turn.id, matter) for each in matter.sources)

    def _find_matter(self, turn: Turn, current: Matter | None) -> Matter | None:
        """Return the matter that a message names. While one is `current`, only another that is named by more does."""
        hits, titles = find_related(turn, self._archive), _read_titles(turn)
        if titles:
            is_title = any(read_wording(each).has(english.TITLE) for each in passages.list_sentences(turn))
            if current and (not is_title or _has_title(current.terms, titles[0])):
                return current
            return self._find_quoted(turn, hits, titles[0], is_title=is_title)
        if any(map(_read_titles, islice(_list_previous(turn), _REACH))):
            return None  # The conversation has named its matter, even if that isn't a thread.
        threads = [self._by_turn[hit.id] for hit in hits if hit.id in self._by_turn]
        others = self._list_matters(turn, [hit for hit in hits if hit.id not in self._by_turn], frozenset())
        matters = dict.fromkeys([*threads, *islice(others, _MAX_CANDIDATES)])
        scores = {matter: score_return(turn, matter, self._archive) for matter in matters}
        if not scores or scores[best := max(scores, key=scores.__getitem__)] <= 0 or self._is_in_new_matter(turn):
            return None
        terms = passages.read_words(turn).keys()
        return current if current and len(terms & best.terms) <= len(terms & current.terms) + 1 else best

    def _find_quoted(self, turn: Turn, hits: Sequence[Turn], quoted: Set[str], *, is_title: bool) -> Matter | None:
        """Return the matter of the messages that have most of the quoted terms, unless they are of several."""
        counts = {
            hit: len(quoted & terms) for hit in hits if _has_title(terms := passages.read_words(hit).keys(), quoted)
        }
        best = sorted((hit for hit in counts if counts[hit] == max(counts.values())), key=lambda hit: hit.order)
        threads = {self._by_turn[hit.id] for hit in best if hit.id in self._by_turn}
        matters = threads or set(self._list_matters(turn, best, quoted if is_title else frozenset()))
        return matters.pop() if len(matters) == 1 else None

    def _is_in_new_matter(self, turn: Turn) -> bool:
        """Return whether a message gives details of a matter that its conversation has begun. Those of two proposals
        have many words in common."""
        conversation = [each for each in self._archive.read_conversation(turn) if each.order <= turn.order]
        return bool(passages.find_opening(conversation, turn, as_new=True))

    def _list_matters(self, turn: Turn, hits: Sequence[Turn], title: Set[str]) -> Iterator[Matter]:
        """Yield the thread of each message, or the matter that it begins, once."""
        seen: set[str] = set()
        for hit in (each for each in hits if each.id not in seen and passages.list_sentences(each)):
            if matter := self._by_turn.get(hit.id) or self._open_matter(turn, hit, title):
                seen.update(each.turn.id for each in matter.sources)
                yield matter

    def _open_matter(self, turn: Turn, hit: Turn, title: Set[str]) -> Matter | None:
        conversation = [each for each in self._archive.read_conversation(hit) if each.order < turn.order]
        sources = passages.find_opening(conversation, hit)
        if not (sources or title):
            sources = passages.follow_matter(hit, [each for each in conversation if each.order > hit.order])
        terms = passages.list_terms(sources)
        if len(terms) < _MIN_OPENING_TERMS or any(each.turn.id in self._by_turn for each in sources):
            return None
        for matter in () if title else self.matters:  # A long conversation takes up its matter many times.
            if hit.conversation in matter.conversations and len(terms & matter.terms) >= _SAME_SHARE * len(terms):
                return matter
        return Matter(cut_title(sources, title) if title else choose_title(sources, turn), sources)


def _list_previous(turn: Turn) -> Iterator[Turn]:
    """Yield the person's messages just before one, the nearest first."""
    for each in turn.iterate_earlier(2 * _REACH):
        if each.is_by_person and each.text.author == turn.text.author:
            yield each


def _read_titles(turn: Turn) -> list[frozenset[str]]:
    """Return the terms of the phrases in quotation marks that may be the title of a matter."""
    wordings = [each for each in map(read_wording, passages.list_sentences(turn)) if each.may_return]
    return [terms for each in wordings for terms in each.quotations if len(terms) >= _MIN_TITLE_TERMS]


def _has_title(terms: Set[str], title: Set[str]) -> bool:
    return len(title & terms) >= _MIN_TITLE_SHARE * len(title)
