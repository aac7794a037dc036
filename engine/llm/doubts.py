"""The soft checks of a quoted sentence: does its speaker state it? They can be wrong, so what fails them is proposed.

Questions are recognized in every script, conditions and jokes only in English.
"""

import re
from itertools import takewhile

from engine.llm.grounding import find_stems
from engine.text.annotated_text import AnnotatedText
from engine.text.questions import question_share

_AUXILIARY = "am|is|are|was|were|do|does|did|have|has|had|can|could|shall|should|will|would|may|might|must"
_INVERSION = re.compile(rf"\b(?:{_AUXILIARY}|if|whether)(?:n['’]t)? (?:i|we|my|our)\b", re.IGNORECASE)
_FIRST_PERSON = re.compile(r"\b(?:i|we|my|our)\b", re.IGNORECASE)
_ASKS = re.compile(rf"\W*(?:{_AUXILIARY}|wh(?:o|y|at|en|ere|ich)|how)\b", re.IGNORECASE)
_CLAUSE_END = re.compile(r"[,;:—，；：]| - ")
_UNREAL = re.compile(r"\b(?:would|could|might|will)\b|['’](?:d|ll)\b", re.IGNORECASE)
_CONDITION = re.compile(r"\b(?:if|unless|suppose|supposing|imagine|wish(?:es)?)\b", re.IGNORECASE)
_NO_CONDITION = re.compile(r"\b(?:even|as|see|know|sure|wonder\w*|ask\w*|check\w*) if\b", re.IGNORECASE)
_NEXT_STATEMENT = re.compile(r"[;—]|\b(?:but|because|since)\b", re.IGNORECASE)
_HEADING = re.compile(r"\A(\w+(?: \w+)?):(?= [^\n]*\Z)")
_SINGULAR = re.compile(r"\b(?:i|my|me)\b", re.IGNORECASE)


def annotate_message(text: str, speaker: str) -> AnnotatedText:
    """Return the annotations of a message, in which a heading isn't taken for another speaker."""
    message = AnnotatedText(text, speaker)
    # "Decision: …" looks like a line of a transcript. Without "I", it hardly matters who says it.
    if not message.own_words.strip() and not _SINGULAR.search(text):
        return AnnotatedText(_HEADING.sub(lambda heading: heading[0][0].lower()[0] + heading[0][1:], text), speaker)
    return message


def explain_doubt(message: AnnotatedText, start: int, end: int, detail: str, wording: str = "") -> str:
    """Return why the sentence at these characters may not state something; empty if it does. `detail` are words from
    the clause that matters, and `wording` is what the model has made of it."""
    sentence, stems = message.own_words[start:end], find_stems(detail)
    if not sentence.strip():
        return "quotes the words of somebody else"
    quoted = takewhile(lambda each: each.start < end, message.sentences[message.find_sentence(start) :])
    if any(each.may_be_joke for each in quoted):
        return "quotes a joke"
    if not stems & find_stems(message.sincere_words[start:end]):
        if message.made_up_start < end:
            return "quotes what is made up"
        retractions = (each for each in message.retractions if not each.is_ending)
        if any(max(each.statement_start, start) < min(each.start, end) for each in retractions):
            return "quotes what is taken back"
    if question_share(sentence) == 1 and not stems & find_stems(_remove_question(sentence)):
        return "quotes a question"
    sentence = _NO_CONDITION.sub("", sentence)
    if (condition := _CONDITION.search(sentence)) and not _CONDITION.search(wording):
        before = _UNREAL.split(sentence[: condition.start()])[0]
        after = _NEXT_STATEMENT.split(sentence[condition.end() :])[1:]
        if not stems & find_stems(" ".join([before, *after])):
            return "quotes a condition or a wish"
    return ""


def _remove_question(sentence: str) -> str:
    """Return what a question takes for granted: the statements before it, and "my dog" in "What suits my dog?"."""
    clauses = _CLAUSE_END.split(sentence)
    rest = _INVERSION.sub("", sentence)
    own = _FIRST_PERSON.search(rest)
    return " ".join([*(each for each in clauses[:-1] if not _ASKS.match(each)), rest[own.end() :] if own else ""])
