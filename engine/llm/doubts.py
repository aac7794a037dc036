"""The soft checks of a quoted sentence: does its speaker state it? They can be wrong, so what fails them is proposed.

Questions are recognized in every script, conditions and jokes only in English.
"""

import re
from itertools import takewhile

from engine.llm.grounding import find_stems
from engine.text.annotated_text import AnnotatedText
from engine.text.english.grammar import CONDITION_END, FIRST_PERSON
from engine.text.english.plain_forms import REQUESTS
from engine.text.english.questions import ASKS, INVERSION
from engine.text.english.sincerity import CONDITION, NO_CONDITION, UNREAL
from engine.text.folding import fold
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act
from engine.text.questions import question_share

_CLAUSE_END = re.compile(r"[,;:—，；：]| - ")
_HEADING = re.compile(r"\A(\w+(?: \w+)?):(?= [^\n]*\Z)")
QUESTION = "quotes a question"


def asks_for_task(sentence: str) -> bool:
    """Return whether a question is a polite request: "Could you add milk to the list?"."""
    return any(each.search(fold(sentence)) for each in REQUESTS) or Act.TO_DO in load_word_classifier().classify(
        sentence
    )


def annotate_message(text: str, speaker: str) -> AnnotatedText:
    """Return the annotations of a message, in which a heading isn't taken for another speaker."""
    message = AnnotatedText(text, speaker)
    # "Decision: …" looks like a line of a transcript. Without "I", it hardly matters who says it.
    if not message.own_words.strip() and {word.lower() for word in FIRST_PERSON.findall(text)} <= {"we", "our"}:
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
        return QUESTION
    sentence = NO_CONDITION.sub("", sentence)
    if (condition := CONDITION.search(sentence)) and not CONDITION.search(wording):
        before = UNREAL.split(sentence[: condition.start()])[0]
        after = CONDITION_END.split(sentence[condition.end() :])[1:]
        if not stems & find_stems(" ".join([before, *after])):
            return "quotes a condition or a wish"
    return ""


def _remove_question(sentence: str) -> str:
    """Return what a question takes for granted: the statements before it, and "my dog" in "What suits my dog?"."""
    clauses = _CLAUSE_END.split(sentence)
    rest = INVERSION.sub("", sentence)
    own = FIRST_PERSON.search(rest)
    return " ".join([*(each for each in clauses[:-1] if not ASKS.match(each)), rest[own.end() :] if own else ""])
