"""Complete sentences that only an earlier one explains: "Architect, for ten years", "Yes"."""

import re
from dataclasses import dataclass

from engine.text.noise_filter import UNINFORMATIVE_WORDS

_QUESTIONS = (
    (r"what do you do(?: for (?:a living|work))?|what(?:'s| is) your (?:job|profession|occupation)", "I work as a {}."),
    (r"where do you live|where are you (?:based|living)|(?:which|what) city do you live in", "I live in {}."),
    (r"where do you work|who do you work for", "I work at {}."),
    (r"where are you from|where do you come from", "I come from {}."),
    (r"what(?:'s| is) your name|what should i call you", "My name is {}."),
    (r"how old are you", "I am {}."),
    (r"what are you allergic to|(?:do you have )?any (?:food )?allergies", "I am allergic to {}."),
    (r"what(?:'s| is) your (?P<topic>favou?rite \w+(?: \w+)?)", "My {topic} is {}."),
)
_PATTERNS = [
    (re.compile(rf"\b(?:{question})(?: now| these days)?\?\W*\Z", re.I), form) for question, form in _QUESTIONS
]
_YES_OR_NO_QUESTION = re.compile(r"(?:\A|[.!?,] )(?P<verb>are|do) you (?P<rest>[\w' -]{3,60})\?\W*\Z", re.IGNORECASE)
_YES_OR_NO = re.compile(
    r"\s*(?:(?P<yes>yes|yeah|yep|yup)|no|nope)(?:,? i(?: am| do|'m not| don't))?(?:[.!]+|\Z)", re.IGNORECASE
)
_FRAGMENT = re.compile(
    r"\s*(?:(?:oh|well|um|uh|just)\W+)?(?:(?:an?|in|at|from) )?"
    r"(?P<words>[^\W_][\w'+-]*(?: [\w'+-]+){0,3})(?=[,.!]|\s*\Z)",
    re.IGNORECASE,
)
_NO_ANSWERS = re.compile(
    r"\b(?:i|i'm|you|it|it's|my|no|not|none|nope|nah|nothing|nowhere|yes|yeah|why|what|guess|secret|haha|lol|hmm|sorry"
    r"|hi|hey|hello|thanks|ok|okay|sure|good|oh|well|um|uh|same|here|home|wow|depends|idk|never|pass|skip|private)\b",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class Completion:
    """A whole sentence that says what the characters from `start` to `end` mean."""

    sentence: str
    start: int
    end: int


def complete_answer(question: str, answer: str) -> Completion | None:
    """Return what a few words say in reply to a question about the person who is asked."""
    question, answer = question[-300:].replace("’", "'"), answer[:300].replace("’", "'")
    if (asked := _YES_OR_NO_QUESTION.search(question)) and (reply := _YES_OR_NO.match(answer)):
        if re.search(r"\b(?:or|any\w*|want|need|mean|have|think|sure)\b", asked["rest"]):
            return None
        verb = {"are": ("am not ", "am "), "do": ("don't ", "")}[asked["verb"].lower()][bool(reply["yes"])]
        return Completion(f"I {verb}{asked['rest']}.", 0, reply.end())
    fragment = _FRAGMENT.match(answer)
    if fragment is None or _NO_ANSWERS.search(fragment["words"]) or fragment["words"].lower() in UNINFORMATIVE_WORDS:
        return None
    for pattern, form in _PATTERNS:
        if match := pattern.search(question):
            words = fragment["words"]
            if "work as" in form or "allergic" in form:
                words = words[0].lower() + words[1:]
            sentence = form.replace(" a {", " an {") if words[0] in "aeiou" else form
            return Completion(sentence.format(words, **match.groupdict()), fragment.start("words"), fragment.end())
    return None
