"""Write the words of a clause to be read alone: with names for "I" and "she", and dates for "yesterday"."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from engine.text.english.wording import (
    ENDS_WITH_THEY,
    FULL_FORMS,
    OTHER_FORMS,
    PRECISION_WORDS,
    PRONOUNS,
    RELATION_WORDS,
    THIRD_PERSON,
)
from engine.text.facts.vocabulary import inflect
from engine.text.parse_tree import Sentence, Token
from engine.text.time_expressions import TimeExpression, to_datetime


@dataclass(frozen=True, slots=True)
class Wording:
    """Writes tokens of one sentence. `referents` has the words that replace a pronoun, by its position. `moment` is
    when the sentence was said, in the zone of the speaker."""

    sentence: Sentence
    referents: Mapping[int, str]
    times: Sequence[TimeExpression]
    moment: datetime
    keeps_demonstratives: bool = False
    """An instruction is shown where it was given, so "this repo" stays right."""

    @property
    def now(self) -> float:
        """`moment` in microseconds since 1970."""
        return self.moment.timestamp() * 1e6

    def write(self, tokens: Sequence[Token], *, subject: str = "", singular_verb: Token | None = None) -> str:
        """Return tokens as text. Pronouns for `subject` stay pronouns, and `singular_verb` gets the third person."""
        text, named = "", {subject} - {""}
        for number, token in enumerate(tokens):
            previous, following = tokens[number - 1] if number else None, next(iter(tokens[number + 1 :]), None)
            if time := self.find_time(token):
                word = "" if previous and self.find_time(previous) is time else self._write_time(time, token, previous)
            elif referent := self.referents.get(token.index):
                is_repeated = named == {referent}
                word = (
                    PRONOUNS.get(token.lower, token.lower) if is_repeated else referent + "'s" * (token.tag == "PRP$")
                )
                named.add(referent)
            else:
                is_they = bool(ENDS_WITH_THEY.search(text))
                word = self._write_word(token, following, is_singular=token is singular_verb, is_they=is_they)
            is_adjacent = previous is not None and previous.end == token.start and token.lower not in FULL_FORMS
            is_attached = (is_adjacent and (token.lower != "'s" or word == "'s")) or word in (",", "")
            text += word if is_attached else f" {word}"
        return text.replace(",,", ",").strip(" ,")

    def find_time(self, token: Token) -> TimeExpression | None:
        """Return the time expression of which a token is a part."""
        return next((time for time in self.times if time.start <= token.start < time.end), None)

    def _write_time(self, time: TimeExpression, first: Token, previous: Token | None) -> str:
        is_value = previous is None or (
            ((previous.dep == "prep" and previous.lower != "at") or previous.lemma == "be")
            and first.lower not in ("on", "in")
        )
        is_target = first.lower in ("to", "for", "from", "of") and time.relation == "during" and not is_value
        words = describe_time(time, self.moment, has_preposition=not (is_value or is_target))
        if is_target and first.lower == "for" and " to " in words:
            is_over = time.time_span.start < self.now and self.sentence.word_at(first.index + 2) in ("past", "last")
            return describe_time(replace(time, relation="from") if is_over else time, self.moment)
        return f"{first.lower} {words}" if is_target else words

    def _write_word(self, token: Token, following: Token | None, *, is_singular: bool, is_they: bool) -> str:
        is_demonstrative = token.dep == "det" and token.text in ("this", "these", "that")
        if is_demonstrative and following and not self.keeps_demonstratives:
            return {"these": "some", "that": "the"}.get(token.text, "an" if following.lower[0] in "aeiou" else "a")
        word = token.lower if token.index == 0 and token.pos not in ("PROPN", "NOUN") else token.text
        if not token.is_verb:
            return OTHER_FORMS.get(word, word)
        word = FULL_FORMS.get(token.lower, word)
        if token.lower == "'s":
            word = "has" if token.lemma == "have" else "is"
        is_speakers = self._follows_speaker(token)
        if is_speakers and is_they and not is_singular:
            return {"am": "are", "was": "were"}.get(word, word)
        if is_singular or is_speakers:
            is_present = token.tag in ("VBP", "VB") and word != "quit"
            return THIRD_PERSON.get(word) or (third_person(word.lower()) if is_present else word)
        return word

    def _follows_speaker(self, token: Token) -> bool:
        """Return whether a token is the finite verb of a clause about "I" or "we"."""
        verb = self.sentence.head(token) if token.dep in ("aux", "auxpass") else token
        subject = verb.child("nsubj", "nsubjpass")
        if subject is None or subject.lower not in ("i", "we") or subject.index not in self.referents:
            return False
        return (verb.child("aux", "auxpass") or verb) is token and token.tag != "MD" and not subject.child("conj")


def third_person(verb: str) -> str:
    """Return the form of a verb after "she"."""
    # The lemmatizer leaves the doubled letter of "prepping".
    stem = verb[:-1] if len(verb) > 3 and verb[-1] == verb[-2] and verb[-1] in "bgmnpt" else verb
    return "does" if verb == "do" else inflect(stem)[1][0]


def describe_time(time: TimeExpression, moment: datetime, *, has_preposition: bool = True) -> str:
    """Return a time in words that don't depend on when they are read: "on 31 May 2026", "since March 2024"."""
    start, end = (to_datetime(edge).astimezone(moment.tzinfo) for edge in (time.time_span.start, time.time_span.end))
    last = end - timedelta(microseconds=1)
    day = f"{start.day} {start:%B} {start.year}"
    match time.precision:
        case "minute" | "hour":
            words = f"{day} at {start:%H:%M}"
        case "week" | "weekend" if end - start <= timedelta(days=8):
            words = f"the {time.precision} of {day}"
        case "day" | "part of day" | "week" | "weekend":
            words = day if end - start < timedelta(days=2) else f"{day} to {last.day} {last:%B} {last.year}"
        case "year" | "decade":
            words = str(start.year) if start.year == last.year else f"{start.year} to {last.year}"
        case _:
            first, final = (f"{each:%B} {each.year}" for each in (start, last))
            words = first if first == final else f"{first} to {final}"
    if time.relation == "from" and " to " in words:
        words = f"about {words.partition(' to ')[0]}"
    if " to " in words and has_preposition and time.relation == "during":
        return f"between {words.replace(' to ', ' and ')}"
    usual_word = PRECISION_WORDS.get(time.precision, "on")
    preposition = RELATION_WORDS.get(time.relation, usual_word if has_preposition else "")
    return f"{preposition} {words}".lstrip()
