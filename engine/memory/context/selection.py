"""Add lines to a draft. A statement, what it needs to be understood and its later statements are one unit."""

from collections.abc import Sequence

from engine.memory.context.changes import read_doubt_sentences
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import MATCH, Cause, Draft, Reason, Unit
from engine.memory.context.later_statements import LaterStatements, is_judged, says_the_same
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.omissions import Omission
from engine.memory.context.pinned_lines import PinnedLine, explain_line
from engine.memory.context.profile_facts import ProfileStatement
from engine.memory.context.request import Request
from engine.memory.context.surroundings import find_later_correction, find_needed
from engine.memory.context.text import MAX_SHOWN_DOUBTS
from engine.memory.reads.doubts import Doubt
from engine.text.machine_text import find_log_words
from engine.text.time_expressions import mentions_time

_MAX_LOG_LINES = 3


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
        elif self._draft.may_fit(sentences := explain_line(line), max_bytes):
            needed = [it for each in sentences for it in find_needed(self._corpus, each, is_pinned=True)]
            self.add_sentences(list(dict.fromkeys(needed)), Cause(Reason.ALWAYS), max_bytes)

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
        if words := read_log_words(sentence):
            needed = [each for each in needed if each is sentence or read_log_words(each) != words]
        return self.add_sentences(needed, cause)

    def add_passage(self, lead: Sentence, others: Sequence[Sentence]) -> bool:
        """Add a sentence and others of its message, with what all of them need. A log is never quoted whole."""
        if read_log_words(lead) or self._is_repeat(lead) or self._find_restating(lead):
            return True

        others = [each for each in others if not (read_log_words(each) or self._is_repeat(each))]
        needed = [it for each in (lead, *others) for it in find_needed(self._corpus, each)]
        return self.add_sentences(list(dict.fromkeys(needed)), MATCH)

    def add_sentences(self, sentences: Sequence[Sentence], cause: Cause, max_bytes: int | None = None) -> bool:
        """Add a sentence, which comes first, and those around it, with what has changed them since."""
        return self._draft.add(self._create_unit(sentences, cause), max_bytes)

    def _create_unit(self, sentences: Sequence[Sentence], cause: Cause) -> Unit:
        """Return the unit of a sentence, which comes first, and of those around it."""
        root = sentences[0].message.item.root
        unit = Unit(dict.fromkeys(sentences, Cause(Reason.NEEDED, root)) | {sentences[0]: cause})
        statements = list(filter(is_statement, sentences))
        self._later.prepare(statements)
        for sentence in statements:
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


def read_log_words(sentence: Sentence) -> frozenset[str] | None:
    """Return the words of a line of a log. Another with the same ones adds nothing to it, not even as its frame."""
    return None if sentence.is_prose else find_log_words(sentence.text)


def is_statement(sentence: Sentence) -> bool:
    """Return whether a person tells something that may change later."""
    return (not sentence.is_question or sentence.is_about_speaker) and not sentence.is_small_talk and sentence.is_own
