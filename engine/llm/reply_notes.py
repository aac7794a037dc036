"""Check the notes of a reply. Each is stored with one message, so it may have no name or number of another."""

from engine.llm.doubts import QUESTION, asks_for_task
from engine.llm.evidence import Evidence, Quotation, spell_dates
from engine.llm.fact_reply import NoteReply
from engine.llm.findings import Note
from engine.llm.grounding import find_details
from engine.llm.reply_facts import MAX_NAME_CHARACTERS
from engine.text.control_characters import blank_control_characters
from memql.errors import Problem


def read_note(evidence: Evidence, reply: NoteReply) -> Note | Problem:
    """Return the parts of a note that pass the checks, or why none does."""
    quotation = find_statement(evidence, reply.quote, reply.event, "note")
    if isinstance(quotation, Problem):
        return quotation
    parts = (read_own_text(evidence, part, quotation) for part in (reply.implies, reply.ends, reply.matters_when))
    if text := "\n".join(filter(None, parts)):
        return Note(quotation.event.id, quotation.message.excerpt.start + quotation.start, text)
    return Problem("LLM_WORDS", "a note is empty, or has names or numbers that its message lacks", quotation.event.id)


def find_statement(evidence: Evidence, quote: str, event: int, kind: str) -> Quotation | Problem:
    """Return the place of a quotation that a person states and means. `kind` says what quotes it."""
    quotation = evidence.find_quotation(quote, event, kind)
    if isinstance(quotation, Quotation) and (doubt := quotation.explain_doubt(quote)):
        is_request = doubt == QUESTION and kind == "plan" and asks_for_task(quotation.text)
        return quotation if is_request else Problem("LLM_UNSTATED", f"a {kind} {doubt}", quotation.event.id)
    return quotation


def read_own_text(evidence: Evidence, text: str, quotation: Quotation) -> str:
    """Return a short text of the model as one line; nothing unless its names and numbers are in the quoted message."""
    text = " ".join(blank_control_characters(text).split())
    details, dates = find_details(text, quotation.text), spell_dates(text, [quotation])
    is_own = evidence.trace_details(details, [quotation], dates) == (quotation.source,)
    return text if is_own and len(text) <= MAX_NAME_CHARACTERS else ""
