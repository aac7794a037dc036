"""Check a whole reply, and resolve the ids in it. Only what the prompt or the reply itself lists has an id, so a reply
reaches nothing of another owner."""

from collections.abc import Mapping
from typing import get_args

from engine.llm.evidence import Evidence, Quotation
from engine.llm.fact_reply import FactsReply, VerdictReply, WorkReply
from engine.llm.findings import EntityVerdict, FactVerdict, Findings, ModelFact, VerdictKind, Work
from engine.llm.grounding import find_name_parts
from engine.llm.mismatches import WRONG_TENSE, WRONG_TYPE
from engine.llm.reply_entries import EntryReader
from engine.llm.reply_facts import INVENTED, MAX_NAME_CHARACTERS, MAX_TEXT_CHARACTERS, FactReader, find_midnight
from engine.llm.reply_notes import read_note
from engine.text.control_characters import blank_control_characters
from engine.text.time_expressions import DAY
from memql.catalog.catalog import STATUSES
from memql.catalog.predicates import Predicate
from memql.errors import Problem
from memql.types.values import iso

_DOUBT_CODES = {INVENTED: "LLM_WORDS", WRONG_TYPE: "LLM_FACT", WRONG_TENSE: "LLM_FACT"}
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
        self.findings = Findings()
        self.problems: list[Problem] = []

    def read(self, reply: FactsReply) -> None:
        self._read_facts(reply)
        entries: list[VerdictReply | WorkReply] = [*reply.verdicts, *reply.work]
        for entry in dict.fromkeys(entries):
            kind = "verdict" if isinstance(entry, VerdictReply) else "goal" if entry.kind == "goal" else "task"
            quotation = self._evidence.find_quotation(entry.quote, entry.event, kind)
            if isinstance(quotation, Problem):
                self.problems.append(quotation)
            elif isinstance(entry, VerdictReply):
                self._read_verdict(entry, quotation)
            else:
                self._read_work(entry, quotation)
        for note in (read_note(self._evidence, each) for each in dict.fromkeys(reply.notes)):
            if isinstance(note, Problem):
                self.problems.append(note)
            else:
                self.findings.notes.append(note)
        self._read_entries(reply)

    def _read_entries(self, reply: FactsReply) -> None:
        """If nothing in a reply passes the checks, its silence on amounts and plans says nothing either."""
        reader = EntryReader(self._evidence)
        entries = list(reader.read(reply))
        self.problems += reader.problems
        results = self.facts, self.findings.notes, self.findings.work, *(it.amounts or it.plans for it in entries)
        if any(results) or not self.problems:
            self.findings.entries += entries

    def _read_facts(self, reply: FactsReply) -> None:
        places: dict[ModelFact, tuple[int, int]] = {}  # Small models repeat themselves.
        for entry in dict.fromkeys(reply.facts):
            quotation = self._evidence.find_quotation(entry.quote, entry.event)
            fact = quotation if isinstance(quotation, Problem) else self._fact_reader.read(entry, quotation)
            if isinstance(fact, Problem):
                self.problems.append(fact)
                self._rejected_ids.add(entry.id)
            elif isinstance(quotation, Quotation):
                places[fact] = quotation.message.number, quotation.start
                if entry.id:
                    self._facts_by_id.setdefault(entry.id, fact)
        for fact in sorted(places, key=places.__getitem__):
            (self.findings.doubtful_facts if fact.doubt else self.facts).append(fact)
            if fact.doubt:
                code = _DOUBT_CODES.get(fact.doubt, "LLM_UNSTATED")
                self.problems.append(Problem(code, f"a fact {fact.doubt}, and is only proposed", fact.event))

    def _read_verdict(self, reply: VerdictReply, quotation: Quotation) -> None:
        kind = next((kind for kind in get_args(VerdictKind) if kind == reply.verdict), None)
        reason = clean_reason(reply.reason)
        old, new = self._facts_by_id.get(reply.old), self._facts_by_id.get(reply.new or "")
        sources, doubt = self._evidence.find_sources(reason, quotation), quotation.explain_doubt(reply.quote)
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

    def _read_work(self, reply: WorkReply, quotation: Quotation) -> None:
        """Add a goal, a task or a change. It is only proposed, so it needs no soft checks."""
        evidence, event, title = self._evidence, quotation.event, " ".join(reply.title.split())
        assignee = evidence.read_name(reply.assignee or "", quotation)
        is_valid = reply.kind in ("goal", "task") and reply.status in (None, *STATUSES)
        if not (is_valid and 0 < len(title) <= MAX_TEXT_CHARACTERS and len(assignee) <= MAX_NAME_CHARACTERS):
            self.problems.append(Problem("LLM_FACT", "a goal or task has an invalid field", event.id))
            return
        sources = (
            *evidence.find_sources(title, quotation),
            *(evidence.trace_details(find_name_parts(assignee), [quotation]) or ()),
        )
        day = reply.due_date if reply.due_date and reply.due_date.year in _DUE_YEARS else None
        work = Work(
            reply.kind == "goal", title, tuple(dict.fromkeys(sources)), quotation.text, assignee or None,
            due_at=iso(find_midnight(day, event) + DAY - _SECOND) if day else None, status=reply.status,
            goal=self._work_by_id.get(reply.goal or ""), changes=self._work_by_id.get(reply.id),
        )  # fmt: skip
        if reply.id:
            self._work_by_id.setdefault(reply.id, work)
        self.findings.work.append(work)


def clean_reason(reason: str) -> str:
    """Return the reason of a verdict as one line of limited length."""
    return " ".join(blank_control_characters(reason).split())[:MAX_TEXT_CHARACTERS]
