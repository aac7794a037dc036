"""Write the words of a clause to be read alone: with names for "I" and "she", and dates for "yesterday"."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from engine.text.facts.vocabulary import inflect
from engine.text.parsing.tree import Sentence, Token
from engine.text.time_expressions import TimeExpression, to_datetime

_FULL_FORMS = {"'m": "am", "m": "am", "'re": "are", "'ve": "have", "ve": "have", "'ll": "will", "'d": "would"}
_NEGATED_FORMS = {"ca": "can", "wo": "will"}
_THIRD_PERSON = {"am": "is", "are": "is", "were": "was", "have": "has", "do": "does"}
_POSSESSIVES = frozenset("my our his her".split())
_RELATION_WORDS = {"from": "since", "until": "until", "by": "by", "before": "before", "after": "after"}
_PRECISION_WORDS = {"month": "in", "year": "in", "week": "in", "season": "in", "quarter": "in", "decade": "in"}


@dataclass(frozen=True, slots=True)
class Wording:
    """Writes tokens of one sentence. `referents` has the words that replace a pronoun, by its position. `moment` is
    when the sentence was said, in the zone of the speaker."""

    sentence: Sentence
    referents: Mapping[int, str]
    times: Sequence[TimeExpression]
    moment: datetime

    def write(self, tokens: Sequence[Token], *, singular_verbs: Sequence[Token] = ()) -> str:
        """Return tokens as text. `singular_verbs` get the third person, as those whose subject is "I" do."""
        parts: list[str] = []
        for previous, token, word in self._write_words(tokens, singular_verbs):
            is_adjacent = previous is not None and previous.end == token.start
            is_contraction = token.text[0] == "'" and word[0] != "'"
            is_attached = (is_adjacent and not is_contraction) or word in (",", "'s", ")")
            parts.append(word if is_attached or not parts else f" {word}")
        return "".join(parts).strip(" ,")

    def find_time(self, token: Token) -> TimeExpression | None:
        """Return the time expression of which a token is a part."""
        return next((time for time in self.times if time.start <= token.start < time.end), None)

    def _write_words(
        self, tokens: Sequence[Token], singular_verbs: Sequence[Token]
    ) -> Iterator[tuple[Token | None, Token, str]]:
        previous: Token | None = None
        written_times: list[TimeExpression] = []
        for number, token in enumerate(tokens):
            if time := self.find_time(token):
                if time not in written_times:
                    written_times.append(time)
                    is_value = previous is None or previous.dep == "prep" or previous.lemma == "be"
                    is_value = is_value and (previous is None or token.lower not in ("on", "in"))
                    is_target = token.lower in ("to", "for") and time.relation == "during"
                    words = describe_time(time, self.moment, has_preposition=not (is_value or is_target))
                    yield None, token, f"{token.lower} {words}" if is_target else words
            else:
                following = tokens[number + 1] if number + 1 < len(tokens) else None
                if word := self._write_word(token, following, token in singular_verbs):
                    yield previous, token, word
            previous = token

    def _write_word(self, token: Token, following: Token | None, is_singular: bool) -> str:
        if referent := self.referents.get(token.index):
            is_possessive = token.lower in _POSSESSIVES and token.dep == "poss"
            return f"{referent}'s" if is_possessive or token.lower in ("mine", "ours") else referent
        if token.lower in ("myself", "ourselves"):
            return "themselves"
        if token.dep == "det" and token.lower in ("this", "that", "these") and token.index and following:
            return "" if token.lower == "these" else "an" if following.lower[0] in "aeiou" else "a"
        if token.lower in ("n't", "nt"):
            return "n't"
        if token.pos not in ("VERB", "AUX"):
            return token.lower if token.index == 0 and token.pos not in ("PROPN", "NOUN") else token.text
        word = _FULL_FORMS.get(token.lower, token.lower if token.index == 0 else token.text)
        if token.lower == "'s":
            word = "has" if token.lemma == "have" or (following and following.lower in ("been", "got")) else "is"
        if not (following and following.lower in ("n't", "nt")):
            word = _NEGATED_FORMS.get(word, word)
        if is_singular or self._follows_speaker(token):
            is_present = token.tag in ("VBP", "VB") and word != "quit"
            return _THIRD_PERSON.get(word) or (third_person(token.lemma) if is_present else word)
        return word

    def _follows_speaker(self, token: Token) -> bool:
        """Return whether a token is the finite verb of a subordinate clause about "I" or "we"."""
        verb = self.sentence.head(token) if token.dep in ("aux", "auxpass") else token
        subject = verb.child("nsubj", "nsubjpass")
        is_finite = (verb.child("aux", "auxpass") or verb) is token and token.tag != "MD"
        return is_finite and subject is not None and subject.lower in ("i", "we") and not subject.child("conj")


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
    usual_word = "from" if " to " in words else _PRECISION_WORDS.get(time.precision, "on")
    preposition = _RELATION_WORDS.get(time.relation, usual_word if has_preposition else "")
    return f"{preposition} {words}".lstrip()
