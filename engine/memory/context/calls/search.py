"""Find the calls that a request may be about, and rank them.

Calls have no vectors, and their fields are seldom the words of a person. So their conversation counts more than they
do: its messages link "the headphones" to an order, and "voucher" to `apply_promo`. Until a request has passed the gate,
only the text index is asked, and no call is read but those that have its identifiers.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.memory.context.call_scope import CallScope
from engine.memory.context.calls.call import Call, read_calls
from engine.memory.context.calls.fields import Focus
from engine.memory.context.calls.gate import Evidence, Wording, passes_gate
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import find_terms
from engine.memory.context.request import Request
from engine.text.identifiers import find_identifiers

_HITS, _NAMING_CALLS, _IDENTIFIERS = 40, 50, 4
_COMPARED_STREAMS, _MATCHED_STREAMS, _READ_STREAMS = 8, 4, 3
"""Conversations that are compared for their calls and for their messages, and those whose calls are all read."""
_CALLS_PER_STREAM, _MESSAGES_PER_STREAM = 100, 40
_TURNS, _TURN_CHARACTERS, _TURN_WEIGHT = 3, 600, 0.4

_CONVERSATION, _IDENTIFIER, _TARGET, _LINK, _WRITING, _LATER, _ASKED_TIME = 1.5, 1.0, 0.5, 0.6, 0.3, 0.15, 1.0
"""What each signal adds to a call's own words, which count up to 1."""
_FINDING, _REPETITION = 0.3, 0.5
"""What a result with an identifier of its own adds, and what each better call of the same kind takes away."""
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


def _find_naming_versions(view: ReadView, mask: Mask, identifier: str) -> Numbers:
    """Return calls that have the rarest term of an identifier. If they are fewer than the limit, they are all."""
    shares = view.word_query(identifier).word_shares
    if not shares or len(shares) < len(tokenize_query(identifier)):
        return np.empty(0, np.int64)
    rarest = max(shares, key=shares.__getitem__)
    return view.word_query("", {rarest: 1}).search(mask=mask, limit=_NAMING_CALLS)[0]


def find_named_calls(view: ReadView, mask: Mask, identifiers: Sequence[str]) -> list[int]:
    """Return the versions of the calls in a mask that have one of the identifiers."""
    return [
        call.item.dense
        for identifier in identifiers[:_IDENTIFIERS]
        for call in read_calls(view, _find_naming_versions(view, mask, identifier))
        if call.names(identifier)
    ]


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
        self._conversations: dict[int, list[Call]] = {}

        self._wording = Wording(scope.text, request, corpus.view.embedder)
        self._turns = self._read_turns() if self._wording.may_depend or request.text != scope.text else ""
        identifiers = self._wording.identifiers
        self._identifiers = (identifiers or find_identifiers(self._turns))[:_IDENTIFIERS]

        further_terms = dict.fromkeys(find_terms(self._turns), _TURN_WEIGHT)
        is_same = not further_terms and corpus.query.words == request.question.text
        text = scope.text if self._turns else request.question.text
        self._words = corpus.words if is_same else self._view.word_query(text, further_terms)

    @cached_property
    def focus(self) -> Focus:
        return Focus(self._wording.terms, {identifier.lower() for identifier in self._identifiers})

    @cached_property
    def namings(self) -> dict[str, Naming]:
        """The calls of each identifier that the request names or points to."""
        namings = {}
        for identifier in self._identifiers:
            versions = _find_naming_versions(self._view, self._scope.mask, identifier)
            if calls := [call for call in self._read(versions) if call.names(identifier)]:
                namings[identifier] = Naming(calls, len(versions) < _NAMING_CALLS)
        return namings

    @cached_property
    def is_about_calls(self) -> bool:
        if self._scope.is_demanded:
            return True
        if not self._matches:
            return False

        wording = self._wording
        # Outputs of a shell have many codes that all the world uses, such as `utf-8`.
        namings = [(each, self.namings[each]) for each in wording.identifiers if each in self.namings]
        names_value = any(
            each.lower() in call.identifiers for each, naming in namings for call in naming.calls if not call.command
        )
        hits = self._hits
        is_own_word = np.array([word in wording.terms for word in self._words.word_shares], np.bool_)
        # The sentences of a completed request resemble its turns.
        is_whole = self._request.text == self._scope.text
        evidence = Evidence(
            names_value=names_value,
            names_code=bool(namings),
            coverage=max(match.coverage for match in self._matches.values()),
            resemblance=max(each.resemblance for each in self._matches.values()) * is_whole,
            shared_terms=int(self._words.find_words(hits)[:, is_own_word].sum(axis=1).max()) if len(hits) else 0,
            has_turns=bool(self._turns),
            needs_memory=self._needs_memory,
        )
        return passes_gate(wording, evidence)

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
            scores[call] = score + _FINDING * bool(call.command is None and call.identifiers - call.targets)

        min_score = _MIN_SHARE_OF_BEST * max(scores.values())
        ranked = sorted((call for call in calls if scores[call] >= min_score), key=lambda call: -scores[call])

        # Six searches for the same flight tell less than one of them and the booking.
        counts: Counter[tuple[int, str, frozenset[str]]] = Counter()
        for call in ranked:
            if call.command is None and not call.may_have_written:
                kind = call.item.stream, call.stored.tool, call.targets if call.stored.is_read_only else frozenset()
                scores[call] -= _REPETITION * counts[kind]
                counts[kind] += 1
        return sorted((call for call in ranked if scores[call] >= min_score), key=lambda call: -scores[call])

    def read_conversation(self, stream: int) -> list[Call]:
        """Return the last calls of a conversation, in their order."""
        if stream not in self._conversations:
            self._conversations[stream] = sorted(self._read(self._list_calls(stream)), key=lambda call: call.item.root)
        return self._conversations[stream]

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
        latest = np.lexsort((versions, times))[-1]
        return int(self._streams[versions[latest]])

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
