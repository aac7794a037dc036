"""Step 3: spend the budget. A statement, what it needs to be understood and its later statements are one unit."""

import heapq
import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, count

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate, measure_length
from engine.memory.context.changes import read_doubt_sentences
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import MATCH, Cause, Draft, Reason, Unit
from engine.memory.context.later_statements import LaterStatements, is_judged, says_the_same
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.omissions import Omission, find_omission, is_turn_between_people, select_likely
from engine.memory.context.pinned_lines import PinnedLine
from engine.memory.context.profile_facts import ProfileStatement
from engine.memory.context.request import Request
from engine.memory.context.surroundings import find_continuation, find_later_correction, find_needed
from engine.memory.context.text import MAX_SHOWN_DOUBTS
from engine.memory.reads.doubts import Doubt
from engine.text.labels.labels import Act
from engine.text.machine_text import find_log_words
from engine.text.roles import read_role
from engine.text.time_expressions import mentions_time

_WHOLE_TURNS = 3
"""Between people, a turn is about one thing, and the sentence that matches often only leads up to the answer."""
_WHOLE_REPLIES = 2
MAX_FAILURES = 8
"""Units that didn't fit, after which the text counts as full."""
_MIN_LINE_BYTES = 12
_MAX_LOG_LINES = 3
_CONTINUATION_SHARE, _SHARED_SHARE = 0.5, 0.5
"""Shares of the budget that the rest of one list may take, and that shared items may take before the user's own."""


class Selection:
    """Adds units to a draft, up to its limit."""

    def __init__(self, corpus: Corpus, request: Request, later: LaterStatements, draft: Draft) -> None:
        self._corpus, self._request, self._later, self._draft = corpus, request, later, draft
        self.omissions: dict[Message, Omission] = {}

    def add_statement(self, statement: ProfileStatement, max_bytes: int | None = None) -> bool:
        """Add a line of the profile. Return whether the text has it now."""
        root, sentence = statement.line.fact.root, statement.sentence
        if any(each.line.fact.root == root for each in self._draft.statements):
            return True
        unit = Unit(statement=statement)
        self._add_later(unit, sentence, root, is_pinned=statement.is_always)
        unit.add_later(
            [it for it in find_later_correction(self._corpus, sentence) if not is_judged(sentence, it)], root
        )
        self._add_doubts(unit, statement.line.doubts[:MAX_SHOWN_DOUBTS], root)
        return self._draft.add(unit, max_bytes)

    def add_pinned(self, line: PinnedLine, max_bytes: int) -> None:
        """Add a pinned line, with no other sentences than those that it can't be understood without."""
        if line.fact:
            self.add_statement(line.fact, max_bytes)
        elif self._draft.may_fit(line.sentences, max_bytes):
            needed = [it for each in line.sentences for it in find_needed(self._corpus, each, is_pinned=True)]
            self._draft.add(self._create_unit(list(dict.fromkeys(needed)), Cause(Reason.ALWAYS)), max_bytes)

    def has_pinned(self, line: PinnedLine) -> bool:
        """Return whether the text has a pinned line, its sentences, or one with the same words."""
        if line.fact in self._draft.statements or all(each in self._draft.sentences for each in line.sentences):
            return True
        return not line.fact and len(line.sentences) == 1 and self._is_repeat(line.sentences[0])

    def add_last_word(self, sentence: Sentence) -> bool:
        """Add a sentence that is clear alone, and known to be the latest on its matter."""
        if self._find_restating(sentence):
            return self.add_sentence(sentence)
        unit = Unit({sentence: MATCH})
        self._add_doubts(unit, (), sentence.message.item.root)
        return self._draft.add(unit)

    def add_sentence(self, sentence: Sentence, cause: Cause = MATCH) -> bool:
        """Add a sentence with what it needs, unless the text says the same already."""
        draft = self._draft
        if statement := self._find_restating(sentence):
            self.omissions.setdefault(sentence.message, Omission.REPEATED)
            return statement in draft.restated.values() or draft.add(Unit(restated={sentence.message: statement}))
        if self._is_repeat(sentence):
            self.omissions.setdefault(sentence.message, Omission.REPEATED)
            return True
        if sentence not in draft.sentences and not draft.may_fit([sentence], draft.limit):
            return False
        needed = find_needed(self._corpus, sentence)
        if words := _read_log_words(sentence):
            needed = [each for each in needed if each is sentence or _read_log_words(each) != words]
        return self.add_sentences(needed, cause)

    def add_sentences(self, sentences: Sequence[Sentence], cause: Cause) -> bool:
        """Add a sentence, which comes first, and those around it, with what has changed them since."""
        return self._draft.add(self._create_unit(sentences, cause))

    def add_candidates(self, candidates: Sequence[Candidate], min_score: float = -math.inf) -> None:
        """Add the relevant candidates that fit, the best first. Shared ones leave room for the user's own."""
        is_shared = self._corpus.view.is_granted
        shared = self._select_relevant([each for each in candidates if is_shared(each.sentence.message.item)])
        own = self._select_relevant([each for each in candidates if not is_shared(each.sentence.message.item)])
        if shared and own:
            draft, limit = self._draft, self._draft.limit
            own_limit = limit - int((limit - draft.size) * _SHARED_SHARE)
            self._add_best(own[:1], min_score)
            draft.limit = own_limit
            self._add_best(own, min_score)
            draft.limit = limit
        self._add_best([*own, *shared], min_score)

    def complete_replies(self) -> None:
        """If the request asks for a reply, spend what is left on the rest of those at the best matches. The wanted item
        of a list seldom has the request's words. A reply that doesn't fit continues from its match as far as it can."""
        draft = self._draft
        matches = [each for each, cause in draft.sentences.items() if cause.reason is Reason.MATCH]
        for match in matches[:_WHOLE_REPLIES] if self._request.asks_for_reply else ():
            message = match.message
            reply = self._corpus.find_neighbour(message, is_next=True) if message.is_by_person else message
            if reply is None or read_role(reply.role) != "assistant":
                continue
            rest = [each for each in reply.sentences if each not in draft.sentences and not _read_log_words(each)]
            room = draft.limit - draft.size
            if reply is message and sum(len(each.text) for each in rest) > room:
                rest = [each for each in rest if each.number > match.number]
            fitting = sum(size <= room for size in accumulate(len(each.text) for each in rest))
            cause = Cause(Reason.NEEDED, message.item.root)
            while fitting and not draft.add(Unit(dict.fromkeys(rest[:fitting], cause))):
                fitting -= 1 + fitting // 10  # Their indentation takes room too.

    def _select_relevant(self, candidates: Sequence[Candidate]) -> list[Candidate]:
        relevant = [each for each in candidates if each.is_relevant]
        if relevant and self._request.min_relevance is None:
            relevant = list(select_likely(self._request, relevant))
        messages = {each.sentence.message for each in candidates} - {each.sentence.message for each in relevant}
        self.omissions |= dict.fromkeys(messages, Omission.IRRELEVANT)
        return relevant

    def _add_best(self, candidates: Sequence[Candidate], floor: float) -> None:
        draft, ties, failures, match_count = self._draft, count(), 0, 0
        queue = [(-each.score, next(ties), each, MATCH) for each in candidates]
        heapq.heapify(queue)
        min_score = -math.inf
        while queue and failures < MAX_FAILURES and draft.size + _MIN_LINE_BYTES < draft.limit:
            self._corpus.view.check_deadline()
            priority, _, candidate, cause = heapq.heappop(queue)
            sentence, score = candidate.sentence, candidate.score
            # What may have changed a line of the text doesn't wait, however low its own score is.
            if score < min_score or (-priority < floor and cause.reason is Reason.MATCH):
                continue
            if self._request.min_relevance is None and (omission := self._find_omission(sentence)):
                self.omissions.setdefault(sentence.message, omission)
            elif (lowered := score - self._find_penalty(sentence)) < -priority:
                heapq.heappush(queue, (-lowered, next(ties), candidate, cause))
            elif draft.sentences.get(sentence) != cause and not self.add_sentence(sentence, cause):
                failures += 1
                if match_count and self._request.min_relevance is None:
                    min_score = max(min_score, score - SELECTION_WEIGHTS["leftover"])
            elif cause.reason is Reason.MATCH:
                match_count += 1
                for rest in self._find_rests(sentence, match_count):
                    self._add_rest(sentence, rest)
                for later, odds in self._find_possible_changes(sentence):
                    entry = replace(candidate, sentence=later, score=score + math.log(odds))
                    if entry.score >= entry.min_score:
                        cause = Cause(Reason.LATER, sentence.message.item.root)
                        heapq.heappush(queue, (-entry.score, next(ties), entry, cause))

    def _find_rests(self, match: Sentence, rank: int) -> Iterator[Sequence[Sentence]]:
        """Yield the groups of sentences that go with a match if there is room."""
        message = match.message
        yield find_continuation(self._corpus, match)
        if (dated := self._draft.dated.get(match)) and dated is not match:
            yield find_needed(self._corpus, dated)
        if rank <= _WHOLE_TURNS and is_turn_between_people(self._corpus, message):
            yield [each for each in message.sentences if not (each.is_noise or each.is_question)]

    def _find_omission(self, sentence: Sentence) -> Omission | None:
        if self._is_covered(sentence):
            return Omission.REPEATED
        return find_omission(self._corpus, self._request, sentence)

    def _is_covered(self, sentence: Sentence) -> bool:
        """Return whether computed lines say what a sentence does, or leave it out since it is over. A request that
        names a task may want its details."""
        if sentence in self._draft.outdated or not (covered := self._draft.covered):
            return sentence in self._draft.outdated
        items = [item for item, _ in self._draft.changes.find_items(sentence) if item.root in covered]
        titles = find_terms(" ".join(str(item.properties.get("title")) for item in items if item.kind == "Task"))
        return sentence.message.item.root in covered or (bool(items) and titles.isdisjoint(self._request.terms))

    def _find_possible_changes(self, sentence: Sentence) -> Iterator[tuple[Sentence, float]]:
        """Yield the likeliest later statement, with its odds as a share of the earlier one's. Friends keep returning to
        their subjects, so theirs need a sign of change."""
        for later, share in self._later.find(sentence)[:1] if _is_statement(sentence) else ():
            if Act.CHANGE in later.labels or not is_turn_between_people(self._corpus, sentence.message):
                yield later, min(1, share * SELECTION_WEIGHTS["missed change"])

    def _add_rest(self, sentence: Sentence, rest: Sequence[Sentence]) -> None:
        """Add what goes with a sentence of the text, if there is room for all of it."""
        draft = self._draft
        if rest and sentence in draft.sentences and find_log_words(sentence.text) is None:
            rest = [each for each in rest if find_log_words(each.text) is None]
            max_bytes = min(draft.limit, draft.size + int(_CONTINUATION_SHARE * draft.budget))
            if rest and draft.size + sum(len(each.text) for each in rest) <= max_bytes:
                draft.add(self._create_unit([sentence, *rest], MATCH), max_bytes)

    def _find_penalty(self, sentence: Sentence) -> float:
        """Return what a sentence loses by its length, and by the lines of its message or conversation."""
        message, weights = sentence.message, SELECTION_WEIGHTS
        penalty = weights["same message"] * sum(each.message is message for each in self._draft.sentences) ** 0.5
        penalty += weights["length"] * measure_length(sentence)
        if self._request.asks_for_several and message.item.stream and self._draft.sentences:
            neighbours = sum(each.item.stream == message.item.stream for each in self._draft.entries)
            penalty += weights["same conversation"] * neighbours**0.5
        return float(penalty)

    def _create_unit(self, sentences: Sequence[Sentence], cause: Cause) -> Unit:
        """Return the unit of a sentence, which comes first, and of those around it."""
        root = sentences[0].message.item.root
        unit = Unit(dict.fromkeys(sentences, Cause(Reason.NEEDED, root)) | {sentences[0]: cause})
        for sentence in filter(_is_statement, sentences):
            self._add_later(unit, sentence, sentence.message.item.root, is_pinned=cause.reason is Reason.ALWAYS)
        self._draft.changes.load(each.message for each in unit.sentences)
        for sentence in list(unit.sentences):
            unit.add_later([*self._draft.changes.find_later(sentence)], sentence.message.item.root)
        self._add_doubts(unit, (), root)
        return unit

    def _add_doubts(self, unit: Unit, doubts: Sequence[Doubt], origin: int) -> None:
        """Add the sentences of these doubts, and of those about any sentence that the unit has or gets by that."""
        pending = [*doubts, *(doubt for each in unit.sentences for doubt in self._draft.changes.find_doubts(each))]
        while pending:
            doubt = pending.pop()
            for later in read_doubt_sentences(self._corpus, doubt):
                if doubt in doubts and later.message not in unit.later:
                    unit.later.append(later.message)
                for sentence in find_needed(self._corpus, later):
                    if sentence not in unit.sentences:
                        unit.sentences[sentence] = Cause(Reason.LATER, origin)
                        pending += self._draft.changes.find_doubts(sentence)

    def _add_later(self, unit: Unit, earlier: Sentence, origin: int, *, is_pinned: bool) -> None:
        is_dated = bool(self._request.question.time_spans)
        for later in self._later.find_reversal(earlier) if is_pinned else self._later.find_likely(earlier, is_dated):
            unit.add_later(find_needed(self._corpus, later, is_pinned=is_pinned), origin)

    def _find_restating(self, sentence: Sentence) -> ProfileStatement | None:
        """Return a line of the profile if those from this sentence say all that it does."""
        lines = [each for each in self._draft.statements if says_the_same(each.sentence, sentence)]
        return lines[0] if lines and sentence.terms <= {term for each in lines for term in each.terms} else None

    def _is_repeat(self, sentence: Sentence) -> bool:
        shown = self._draft.sentences
        if sentence in shown or sentence.message.is_section:
            return False
        if not sentence.is_prose and (words := find_log_words(sentence.text)) is not None:
            log_lines = [each for other in shown if not other.is_prose and (each := find_log_words(other.text))]
            return words in log_lines or len(log_lines) >= _MAX_LOG_LINES
        # "I ran today" on two days tells of two runs, and "Yes" answers another question each time.
        return any(says_the_same(each, sentence) for each in shown) and not (
            sentence.is_noise or mentions_time(sentence.text)
        )


def _read_log_words(sentence: Sentence) -> frozenset[str] | None:
    """Return the words of a line of a log. Another with the same ones adds nothing to it, not even as its frame."""
    return None if sentence.is_prose else find_log_words(sentence.text)


def _is_statement(sentence: Sentence) -> bool:
    return (not sentence.is_question or sentence.is_about_speaker) and not sentence.is_small_talk and sentence.is_own
