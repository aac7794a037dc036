"""Check a whole reply, and resolve the ids in it. Only what the prompt or the reply itself lists has an id, so a reply
reaches nothing of another owner."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import get_args

from engine.memory.forgetting.corrections import CERTAIN_CORRECTION, measure_correction
from engine.memory.llm.background import KnownWork
from engine.memory.llm.evidence import Evidence, Message, Quotation
from engine.memory.llm.excerpts import find_words
from engine.memory.llm.fact_reply import SOURCES, FactsReply, ForgetReply, PlanReply, VerdictReply
from engine.memory.llm.findings import (
    EntityVerdict,
    FactVerdict,
    Findings,
    ForgetRequest,
    ModelFact,
    Passage,
    Source,
    VerdictKind,
    Work,
)
from engine.memory.llm.grounding import find_name_parts
from engine.memory.llm.reply_entries import EntryReader
from engine.memory.llm.reply_facts import (
    INVENTED,
    MAX_NAME_CHARACTERS,
    MAX_TEXT_CHARACTERS,
    WRONG_TYPE,
    FactReader,
    find_midnight,
)
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Attribution
from engine.text.control_characters import blank_control_characters
from engine.text.labels.labels import MIN_PROBABILITY, Act
from engine.text.time_expressions import DAY
from memql.catalog.kinds import STATUSES
from memql.catalog.predicates import Predicate
from memql.errors import Problem
from memql.types.values import iso

_DOUBT_CODES = {INVENTED: "LLM_WORDS", WRONG_TYPE: "LLM_FACT"}
_SECOND = 1_000_000
_DUE_YEARS = range(1900, 3000)
"""Some models write the first or last possible date for "none"."""


class ReplyReader:
    """Reads one reply into `facts`, in the order of their sentences, `findings` and `problems`."""

    def __init__(self, evidence: Evidence, predicates: Mapping[str, Predicate]) -> None:
        self._evidence, self._fact_reader = evidence, FactReader(evidence, predicates)
        background = evidence.background
        self._facts_by_id = {id_: known.fact for id_, known in background.facts_by_id.items()}
        self._work_by_id = {id_: known.work for id_, known in background.work_by_id.items()}
        self._rejected_ids: set[str] = set()
        self.facts: list[ModelFact] = []
        self.findings = Findings(shown_facts={each for each in self._facts_by_id.values() if isinstance(each, str)})
        self.problems: list[Problem] = []

    def read(self, reply: FactsReply) -> None:
        self._evidence.passages = self.findings.passages = list(self._read_passages(reply))
        self._read_facts(reply)
        for verdict in dict.fromkeys(reply.verdicts):
            if quotation := self._check(self._evidence.find_quotation(verdict.quote, verdict.event, "verdict")):
                self._read_verdict(verdict, quotation)
        for request in dict.fromkeys(reply.forget):
            if quotation := self._check(self._evidence.find_statement(request.quote, request.event, "forget request")):
                self._read_forget_request(request, quotation)
        self._read_entries(reply)

    def _check(self, quotation: Quotation | Problem) -> Quotation | None:
        if isinstance(quotation, Quotation):
            return quotation
        self.problems.append(quotation)
        return None

    def _read_passages(self, reply: FactsReply) -> Iterator[Passage]:
        """Yield the passages of the events whose entries are all valid: without its end, a paste would cover the
        speaker's next words."""
        starts: defaultdict[Message, dict[int, Attribution | None]] = defaultdict(lambda: {0: None})
        for entry in dict.fromkeys(reply.passages):
            if not (quotation := self._check(self._evidence.find_quotation(entry.quote, entry.event, "passage"))):
                continue
            if entry.source not in SOURCES:
                self.problems.append(Problem("LLM_FACT", "a passage has an invalid source", quotation.event.id))
                continue
            message = quotation.message
            after = max(starts[message]) + 1 if message in starts else 0  # Its first words may also come earlier.
            span = find_words(" " * after + message.text[after:], entry.quote)
            starts[message][span[0] if span else quotation.start] = SOURCES[entry.source]
        faulty_events = {problem.place for problem in self.problems}
        for message, sources in starts.items():
            event, offset = message.excerpt.event.id, message.excerpt.start
            for start, end in pairwise([*sorted(sources), len(message.text)]) if event not in faulty_events else ():
                yield Passage(event, offset + start, offset + end, sources[start])

    def _read_forget_request(self, reply: ForgetReply, quotation: Quotation) -> None:
        if _only_corrects(quotation):
            return

        evidence, background = self._evidence, self._evidence.background
        others = (evidence.find_other_quotation(each, quotation) for each in reply.other_quotes)
        known = {
            **self._facts_by_id,
            **{id_: each.plan for id_, each in background.plans_by_id.items()},
            **{id_: each.amount for id_, each in background.amounts_by_id.items()},
        }
        targets = [known.get(id_) for id_ in reply.ids]
        sentences = (
            *(each.source for each in others if each),
            *(Source(each.event, (each.start, each.end)) for each in targets if isinstance(each, ModelFact)),
        )
        facts = tuple(each for each in targets if isinstance(each, str))
        places = tuple(each for each in targets if isinstance(each, tuple))
        self.findings.forget_requests.append(ForgetRequest(quotation.source, sentences, facts, places))

    def _read_entries(self, reply: FactsReply) -> None:
        """If nothing in a reply passes the checks, its silence on amounts and plans says nothing either."""
        own_plans: list[PlanReply] = []
        for plan in dict.fromkeys(reply.plans):
            quotation = self._evidence.find_statement(plan.quote, plan.event, "plan")
            is_known = plan.id in self._evidence.background.plans_by_id or any(it.id == plan.id for it in own_plans)
            if isinstance(quotation, Quotation) and not is_known and self._is_work(plan, quotation):
                self._read_work(plan, quotation)
            else:
                own_plans.append(plan)
        reader = EntryReader(self._evidence)
        entries = list(reader.read(reply, own_plans))
        self.problems += reader.problems
        results = self.facts, self.findings.work, *(it.amounts or it.plans for it in entries)
        if any(results) or not self.problems:
            self.findings.entries += entries

    def _is_work(self, plan: PlanReply, quotation: Quotation) -> bool:
        """Return whether a plan is proposed rather than tracked: it is somebody else's, or belongs to such work."""
        is_own = self._evidence.read_name(plan.assignee or "I", quotation) == quotation.message.speaker
        is_tracked = is_own and self._evidence.background.tracks_plans
        return not is_tracked or plan.id in self._work_by_id or plan.goal in self._work_by_id

    def _read_facts(self, reply: FactsReply) -> None:
        places: dict[ModelFact, tuple[int, int]] = {}  # Small models repeat themselves.
        for entry in dict.fromkeys(reply.facts):
            quotation = self._evidence.find_quotation(entry.quote, entry.event)
            fact = quotation if isinstance(quotation, Problem) else self._fact_reader.read(entry, quotation)
            if isinstance(fact, Problem):
                self.problems.append(fact)
                self._rejected_ids.add(entry.id)
                # Nobody knows which event a wrong quotation was meant for.
                excerpts = self._evidence.excerpts if isinstance(quotation, Problem) else [quotation.message.excerpt]
                self.findings.incomplete_events |= {each.event.id for each in excerpts}
            elif isinstance(quotation, Quotation):
                places[fact] = quotation.message.number, quotation.start
                if entry.id:
                    self._facts_by_id.setdefault(entry.id, fact)
        for fact in sorted(places, key=places.__getitem__):
            (self.findings.doubtful_facts if fact.doubt else self.facts).append(fact)
            if fact.doubt:
                self.findings.incomplete_events.add(fact.event)
                code = _DOUBT_CODES.get(fact.doubt, "LLM_UNSTATED")
                self.problems.append(Problem(code, f"a fact {fact.doubt}, and is only proposed", fact.event))

    def _read_verdict(self, reply: VerdictReply, quotation: Quotation) -> None:
        kind = next((kind for kind in get_args(VerdictKind) if kind == reply.verdict), None)
        reason = clean_reason(reply.reason)
        old, new = self._facts_by_id.get(reply.old), self._facts_by_id.get(reply.new or "")
        sources, doubt = self._evidence.find_sources(reason, quotation), self._evidence.explain_doubt(quotation)
        if isinstance(new, ModelFact):
            doubt = new.doubt or doubt
        elif reply.new and not new and old:
            doubt = "rests on a fact that was rejected"
        if kind and reason and old and old != new and (new or kind != "same_as"):
            self.findings.fact_verdicts.append(FactVerdict(kind, old, new, reason, sources, doubt))
        elif kind == "same_as" and reason and reply.new and not (old or new or reply.new in self._rejected_ids):
            entities = self._evidence.background.entities_by_id
            old_name, new_name = (entities[name].id if name in entities else name for name in (reply.old, reply.new))
            self.findings.entity_verdicts.append(EntityVerdict(old_name, new_name, reason, sources, doubt))
        else:
            self.problems.append(Problem("LLM_FACT", "a verdict has no reason, or a wrong id", quotation.event.id))

    def _read_work(self, reply: PlanReply, quotation: Quotation) -> None:
        """Add a goal, a task or a change. It is only proposed, so it needs no soft checks."""
        evidence, event, title = self._evidence, quotation.event, " ".join(reply.title.split())
        assignee = evidence.read_name(reply.assignee or ("" if reply.id in self._work_by_id else "I"), quotation)
        is_valid = reply.sort in ("goal", "todo", "appointment") and reply.status in (None, *STATUSES)
        known = evidence.background.work_by_id.get(reply.id) or self._work_by_id.get(reply.id)
        title = title or (known.title if isinstance(known, KnownWork | Work) else "")
        if not (is_valid and 0 < len(title) <= MAX_TEXT_CHARACTERS and len(assignee) <= MAX_NAME_CHARACTERS):
            self.problems.append(Problem("LLM_FACT", "a goal or task has an invalid field", event.id))
            return
        sources = (
            *evidence.find_sources(title, quotation),
            *(evidence.trace_details(find_name_parts(assignee), [quotation]) or ()),
        )
        day = reply.due_date if reply.due_date and reply.due_date.year in _DUE_YEARS else None
        work = Work(
            reply.sort == "goal", title, tuple(dict.fromkeys(sources)), quotation.text, assignee or None,
            due_at=iso(find_midnight(day, event) + DAY - _SECOND) if day else None, status=reply.status,
            goal=self._work_by_id.get(reply.goal or ""), changes=self._work_by_id.get(reply.id),
        )  # fmt: skip
        if reply.id:
            self._work_by_id.setdefault(reply.id, work)
        self.findings.work.append(work)


def clean_reason(reason: str) -> str:
    """Return the reason of a verdict as one line of limited length."""
    return " ".join(blank_control_characters(reason).split())[:MAX_TEXT_CHARACTERS]


def _only_corrects(quotation: Quotation) -> bool:
    """Return whether what a model gives as a forget request only withdraws a wrong value, or tells of a lapse."""
    sentences = AnnotatedText(quotation.message.text, quotation.message.speaker).sentences
    quoted = [sentence for sentence in sentences if sentence.start < quotation.end and quotation.start < sentence.end]
    # The model may quote the reason too, which alone is neither a request nor a correction.
    requests = [sentence for sentence in quoted if sentence.labels[Act.FORGET] >= MIN_PROBABILITY] or quoted
    return bool(requests) and all(measure_correction(sentence) >= CERTAIN_CORRECTION for sentence in requests)
