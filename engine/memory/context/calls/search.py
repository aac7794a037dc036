"""Decide whether a request is about calls, and rank them.

Calls have no vectors, and their fields are seldom the words of a person. So their conversation counts more than they
do: its messages link "the headphones" to an order, and "voucher" to `apply_promo`. Until a request has passed the gate,
only the text index is asked, and no call is read but those that have its identifiers.
"""

from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.memory.context.calls.call import Call, read_calls
from engine.memory.context.calls.fields import Focus
from engine.memory.context.calls.identifiers import find_identifiers
from engine.memory.context.calls.scope import CallScope
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import find_terms
from engine.memory.context.request import Request
from engine.text.english import calls as cues

_HITS, _NAMING_CALLS, _IDENTIFIERS = 40, 50, 4
_COMPARED_STREAMS, _MATCHED_STREAMS, _READ_STREAMS = 8, 4, 3
"""Conversations that are compared for their calls and for their messages, and those whose calls are all read."""
_CALLS_PER_STREAM, _MESSAGES_PER_STREAM = 100, 40
_TURNS, _TURN_CHARACTERS, _TURN_WEIGHT = 3, 600, 0.4
_MAX_POINTING_TERMS = 5
"""Words with a meaning up to which a request may depend on the turns before it."""

_CONVERSATION, _IDENTIFIER, _TARGET, _LINK, _WRITING, _LATER, _ASKED_TIME = 1.5, 1.0, 0.5, 0.6, 0.3, 0.15, 1.0
"""What each signal adds to a call's own words, which count up to 1."""
_MIN_SHARE_OF_BEST = 0.5
_MAX_LINKED_STREAMS = 2
"""An identifier that more conversations have, such as the customer's, links nothing."""


class Naming(NamedTuple):
    """The calls that have an identifier. Unless it `is_complete`, there are more."""

    calls: list[Call]
    is_complete: bool


class _Match(NamedTuple):
    """The share of the request's words in a conversation, and how much its best sentence resembles the request."""

    coverage: float
    resemblance: float


def find_naming_versions(view: ReadView, scope: CallScope, identifier: str) -> Numbers:
    """Return calls that have the rarest term of an identifier. If they are fewer than the limit, they are all."""
    shares = view.word_query(identifier).word_shares
    if not shares or len(shares) < len(tokenize_query(identifier)):
        return np.empty(0, np.int64)
    rarest = max(shares, key=shares.__getitem__)
    return view.word_query("", {rarest: 1}).search(mask=scope.mask, limit=_NAMING_CALLS)[0]


class CallSearch:
    """`candidates` are the sentences for the same request. `needs_memory` is the verdict of `limit_matches`."""

    def __init__(
        self, corpus: Corpus, request: Request, scope: CallScope, candidates: Sequence[Candidate], *, needs_memory: bool
    ) -> None:
        self._corpus = corpus
        self._view = corpus.view
        self._request = request
        self._scope = scope
        self._candidates = candidates
        self._needs_memory = needs_memory
        self._streams = corpus.view.scope.columns.column("stream")
        self._calls: dict[int, Call] = {}

        text = request.excerpt.lower().replace("’", "'")
        self._asks_about_past = cues.ABOUT_PAST.search(text) is not None
        self._asks_about_own = cues.ABOUT_OWN.search(text) is not None

        identifiers = find_identifiers(request.excerpt)
        is_short = len(request.terms) <= _MAX_POINTING_TERMS
        is_dependent = is_short and not identifiers and (self._asks_about_past or cues.POINTER.search(text))
        self._turns = self._read_turns() if is_dependent else ""
        self._own_identifiers = identifiers[:_IDENTIFIERS]
        self._identifiers = (identifiers or find_identifiers(self._turns))[:_IDENTIFIERS]

        further_terms = dict.fromkeys(find_terms(self._turns), _TURN_WEIGHT)
        is_same = not further_terms and corpus.query.words == request.question.text
        self._words = corpus.words if is_same else self._view.word_query(request.question.text, further_terms)

    @cached_property
    def focus(self) -> Focus:
        return Focus(self._request.terms, {identifier.lower() for identifier in self._identifiers})

    @cached_property
    def namings(self) -> dict[str, Naming]:
        """The calls of each identifier that the request names or points to."""
        namings = {}
        for identifier in self._identifiers:
            versions = find_naming_versions(self._view, self._scope, identifier)
            if calls := [call for call in self._read(versions) if call.names(identifier)]:
                namings[identifier] = Naming(calls, len(versions) < _NAMING_CALLS)
        return namings

    @cached_property
    def is_about_calls(self) -> bool:
        if self._scope.is_demanded:
            return True
        if not self._matches:
            return False

        coverage = max(match.coverage for match in self._matches.values())
        resemblance = max(match.resemblance for match in self._matches.values())
        is_personal = self._asks_about_past or self._asks_about_own
        for identifier, naming in self.namings.items():
            # Outputs of a shell have many codes that all the world uses, such as `utf-8`.
            is_value = any(identifier.lower() in call.identifiers for call in naming.calls if call.command is None)
            is_meant = identifier in self._own_identifiers or is_personal or self._request.text.rstrip().endswith("?")
            if is_meant and (is_value or (is_personal and coverage >= 1 / 3)):
                return True

        hits = self._hits
        shared_terms = int(self._words.find_words(hits).sum(axis=1).max()) if len(hits) else 0
        if self._asks_about_past and (coverage >= 0.5 or resemblance >= 0.45):
            return True
        if cues.ABOUT_DEEDS.search(self._request.excerpt.lower()):
            return True
        if self._asks_about_own and self._needs_memory and shared_terms and (coverage >= 0.6 or resemblance >= 0.6):
            return True
        return self._needs_memory and shared_terms >= 2 and coverage >= 0.75 and resemblance >= 0.45

    def rank(self) -> list[Call]:
        """Return the calls that may be wanted, the best first."""
        stream_scores = self._score_streams()
        best_streams = sorted(stream_scores, key=lambda stream: -stream_scores[stream])[:_READ_STREAMS]
        self._read([*self._hits, *(dense for stream in best_streams for dense in self._list_calls(stream))])
        calls = sorted(self._calls.values(), key=lambda call: call.item.root)
        if not calls:
            return []

        word_scores = self._words.scores(np.array([call.item.dense for call in calls]))
        own_scores = dict(zip(calls, (word_scores / (word_scores.max() or 1)).tolist(), strict=True))
        for naming in self.namings.values():
            for call in naming.calls:
                is_target = not self.focus.identifiers.isdisjoint(call.targets)
                own_scores[call] += (_IDENTIFIER + _TARGET * is_target) / len(self.namings)
        link_scores = _score_links(own_scores)

        scores = {}
        for number, call in enumerate(calls):
            score = own_scores[call] + _LINK * link_scores[call] + _LATER * number / len(calls)
            score += _CONVERSATION * stream_scores.get(call.item.stream, 0)
            score += _WRITING * call.may_have_written + _ASKED_TIME * self._is_at_asked_time(call.item.valid_from)
            scores[call] = score

        min_score = _MIN_SHARE_OF_BEST * max(scores.values())
        return sorted((call for call in calls if scores[call] >= min_score), key=lambda call: -scores[call])

    def read_conversation(self, stream: int) -> list[Call]:
        """Return the last calls of a conversation, in their order."""
        return sorted(self._read(self._list_calls(stream)), key=lambda call: call.item.root)

    @cached_property
    def _hits(self) -> Numbers:
        return self._words.search(mask=self._scope.mask, limit=_HITS)[0]

    @cached_property
    def _matches(self) -> dict[int, _Match]:
        """The conversations with calls that the request may be about."""
        resemblances: dict[int, float] = {}
        for candidate in self._candidates:
            stream = candidate.sentence.message.item.stream
            if stream and not candidate.sentence.is_small_talk:
                resemblances[stream] = max(candidate.resemblance, resemblances.get(stream, 0))

        streams = [call.item.stream for naming in self.namings.values() for call in naming.calls]
        streams = [*dict.fromkeys([*streams, *self._streams[self._hits].tolist()])][:_COMPARED_STREAMS]
        streams += sorted(resemblances, key=lambda stream: -resemblances[stream])[:_MATCHED_STREAMS]
        streams += [self._scope.stream, self._find_latest_stream()]

        versions = {}
        for stream in dict.fromkeys(filter(None, streams)):
            if len(calls := self._list_calls(stream)):
                memories = self._corpus.select(self._view.scope.visible_in_stream(stream, "Memory"))
                hits = self._hits[self._streams[self._hits] == stream]
                versions[stream] = np.concatenate([calls, hits, memories[:1], memories[-_MESSAGES_PER_STREAM:]])
        if not versions:
            return {}

        all_versions = np.concatenate(list(versions.values()))
        has_word = self._words.find_words(all_versions)
        shares = np.array(list(self._words.word_shares.values()))
        matches = {}
        for stream in versions:
            is_covered = has_word[self._streams[all_versions] == stream].any(axis=0)
            matches[stream] = _Match(float(shares[is_covered].sum()), resemblances.get(stream, 0))
        return matches

    def _score_streams(self) -> dict[int, float]:
        scores = {stream: match.coverage + match.resemblance for stream, match in self._matches.items()}
        # What nothing else tells apart is about the present conversation, or the one before it.
        for stream, bonus in ((self._scope.stream, 0.15), (self._find_latest_stream(), 0.05)):
            if stream in scores:
                scores[stream] += bonus

        best = max(scores.values(), default=0) or 1
        return {stream: (score / best) ** 2 for stream, score in scores.items()}

    def _find_latest_stream(self) -> int:
        """Return the conversation of the last call, at the time that the request names if it has one."""
        versions = self._versions
        times = self._view.scope.columns.column("valid_from")[versions]
        for span in self._request.question.time_spans:
            if (is_within := (times >= span.start) & (times < span.end)).any():
                return int(self._streams[versions[is_within][-1]])
        return int(self._streams[versions[np.lexsort((versions, times))[-1]]])

    @cached_property
    def _versions(self) -> Numbers:
        return self._view.scope.list_versions(self._scope.mask)

    def _is_at_asked_time(self, time: int) -> bool:
        return any(span.start <= time < span.end for span in self._request.question.time_spans)

    def _list_calls(self, stream: int) -> Numbers:
        versions = self._versions
        calls: Numbers = versions[self._streams[versions] == stream][-_CALLS_PER_STREAM:]
        return calls

    def _read(self, versions: Iterable[int]) -> list[Call]:
        wanted = list(dict.fromkeys(map(int, versions)))
        new = read_calls(self._view, (dense for dense in wanted if dense not in self._calls))
        self._calls |= {call.item.dense: call for call in new}
        return [self._calls[dense] for dense in wanted if dense in self._calls]

    def _read_turns(self) -> str:
        """Return the messages before the request, the last first."""
        turns = self._request.recent_turns
        if not turns and self._scope.stream:
            memories = self._corpus.select(self._view.scope.visible_in_stream(self._scope.stream, "Memory"))
            last = sort_memories(self._view, memories[-_MESSAGES_PER_STREAM:])[-_TURNS:]
            turns = [str(memory.properties.get("text") or "") for memory in self._view.items(last)]
        return "\n".join(turn[:_TURN_CHARACTERS] for turn in reversed(turns[-_TURNS:]))


def _score_links(scores: dict[Call, float]) -> dict[Call, float]:
    """Return for each call the best score of another one that shares an identifier with it in its conversation. A
    refund names only an item, which the order names with its product."""
    holders: dict[str, list[Call]] = {}
    for call in scores:
        for identifier in call.identifiers if call.command is None else ():
            holders.setdefault(identifier, []).append(call)

    links = dict.fromkeys(scores, 0.0)
    for identifier, calls in holders.items():
        if len({call.item.stream for call in calls}) > _MAX_LINKED_STREAMS:
            continue
        best = sorted(calls, key=lambda call: -scores[call])[:_HITS]
        for call in calls:
            others = (each for each in best if each is not call and each.item.stream == call.item.stream)
            other = next((each for each in others if identifier in call.targets or identifier in each.targets), None)
            links[call] = max(links[call], min(scores[other], 1.5) if other else 0)
    return links
