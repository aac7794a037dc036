"""Find where a clause begins and ends, and account for the words around it.

A clause is one run of words, since the parser often attaches a phrase to the wrong word. Each word before and after it
must be harmless, belong to another statement, or be kept. Otherwise the clause isn't known to be asserted.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import pairwise

from engine.text.english import read_words
from engine.text.facts import scope
from engine.text.parse_tree import SUBJECTS, Sentence, Token
from engine.text.parsing.vocabulary import TALK_VERBS, TASTE_VERBS

REASONS = read_words("words.boundaries.reasons")
_LINKS = read_words("words.boundaries.links")
_BREAKS = frozenset("- – — -- ; : ( ... .. … ! ? .".split())
_CIRCUMSTANCES = read_words("words.boundaries.circumstances")
_ASIDES = read_words("words.boundaries.asides")
_FREQUENCIES = scope.LIMITING_ADVERBS - {"once", "first"}
_BEFORE_DENIED_REASON = frozenset(["not", "n't", "just", "as"])
_NO_OBJECTS = ("punct", "advmod", *SUBJECTS)
_MAX_REPORT_WORDS = 6
_COMMENTS = read_words("words.boundaries.comments")
_PRONOUNS = read_words("words.boundaries.pronouns")


@dataclass(frozen=True, slots=True)
class Lead:
    """What stands before a subject: the `circumstances` to keep, and whether the speaker isn't sure."""

    circumstances: tuple[Token, ...] = ()
    is_hedged: bool = False


class Boundaries:
    """Reads one sentence. `timed` are the positions of the tokens in time expressions."""

    def __init__(self, sentence: Sentence, timed: Collection[int]) -> None:
        self._sentence, self._tokens, self._timed = sentence, sentence.tokens, timed
        self._words = words = [token.lower for token in sentence.tokens]
        self._frames = scope.find_words(words, scope.FRAMES)
        self._hedges = scope.find_words(words, scope.HEDGES) - self._frames
        self._openers = scope.find_words(words, scope.OPENERS) - {*timed}
        self._quoted = sentence.find_quoted()
        self.fillers = scope.find_words(words, scope.FILLERS) - {*timed, *self._quoted}
        self._subjects = {token.first: sentence.head(token) for token in sentence.tokens if token.dep in SUBJECTS}

    def read_lead(self, start: int) -> Lead | None:
        """Return what the words before a position add to the clause that begins there; None if that isn't known.

        They are read backwards, from comma to comma, until another statement or a conjunction."""
        if scope.is_governed([token.cue for token in self._tokens[:start]]):
            return None
        circumstances: list[Token] = []
        end, link, is_hedged = start, ",", False
        while end > 0 and link in (",", ":"):
            first = next((index + 1 for index in range(end - 1, -1, -1) if self._separates(index)), 0)
            kept = sorted({*range(first, end)} - self._openers - self._frames - self._hedges)
            phrase, link = self._tokens[kept[0] : kept[-1] + 1] if kept else (), self._sentence.word_at(first - 1)
            is_hedged |= not self._hedges.isdisjoint(range(kept[-1] if kept else first, end))
            if phrase and not self._is_circumstance(phrase, is_adjacent=end == start):
                is_separate = self._is_separate(phrase, link, is_adjacent=end == start)
                return Lead(tuple(circumstances), is_hedged) if is_separate else None
            if link in REASONS and not _BEFORE_DENIED_REASON.isdisjoint(self._words[max(0, first - 3) : first - 1]):
                return None
            circumstances[:0], end = phrase, first - 1
        return Lead(tuple(circumstances), is_hedged)

    def find_end(self, verb: Token) -> int:
        """Return the position after the last word of a verb's clause."""
        for previous, token in pairwise(self._tokens[verb.index :]):
            if token.index in self._quoted or token.index in self._timed:
                continue
            if self._is_mark(token) and token.text != ",":
                return token.index
            is_link = token.text == "," or (token.lower in _LINKS and (previous.lower, token.lower) != ("back", "then"))
            if is_link and self._begins_statement(token, verb):
                return previous.index if previous.lower == "even" else token.index
            is_new_subject = token.lower in _PRONOUNS and token.index in self._subjects and not verb.covers(token)
            if is_new_subject and previous is not verb and previous.pos not in ("SCONJ", "ADP", "CCONJ"):
                return token.index  # The writer has left out a full stop.
        return len(self._tokens)

    def read_rest(self, end: int) -> Lead | None:
        """Return what the words after a clause add to it; None if they ask, restrict or report it."""
        start = self._skip(end)
        stop = next((token.index for token in self._tokens[start:] if self._is_mark(token)), len(self._tokens))
        rest, links = self._tokens[start:stop], self._words[end:start]
        if "?" in links or (self._sentence.word_at(stop) == "?" and _is_tag(rest)):
            return None
        if not rest or self._hedges.issuperset(range(start, stop)):
            return Lead(is_hedged=bool(rest))
        is_linked, has_subject = not _LINKS.isdisjoint(links), any(token.index in self._subjects for token in rest)
        is_limit = rest[0].lower in ("only", "except", "or") or (rest[0].lower in scope.NEGATIONS and not has_subject)
        shares_doubt = links == ["and"] or not (has_subject or is_linked)
        is_condition = not is_linked and scope.has_doubt(self._words[start : self._find_subject(rest)])
        if is_limit or is_condition or (shares_doubt and scope.has_doubt(self._words[start:stop])):
            return None
        if is_linked or "?" in self._words[stop:] or rest[0].lower in _COMMENTS or self._is_question(rest[0]):
            return Lead()
        is_short_clause = has_subject and len(rest) <= _MAX_REPORT_WORDS
        is_report = is_short_clause and any(_lacks_its_clause(token, stop) for token in rest)
        return None if is_report or self._is_adverbial(rest) else Lead()

    def continues(self, end: int, start: int) -> bool:
        """Return whether only "and" and harmless words stand between the end of a clause and a position."""
        return end < start <= self._skip(end) and "or" not in self._words[end:start]

    def _find_subject(self, phrase: Sequence[Token]) -> int:
        """Return where the first subject in a phrase begins, or the phrase itself if it has none."""
        return next((token for token in phrase if token.index in self._subjects), phrase[0]).index

    def _skip(self, index: int) -> int:
        """Return the first position from this one that has no mark, link or harmless word."""
        for token in self._tokens[index:]:
            is_link = token.lower in _LINKS or self._words[token.index : token.index + 2] == ["even", "though"]
            if not (is_link or token.index in self._openers or self._is_mark(token)):
                return token.index
        return len(self._tokens)

    def _is_mark(self, token: Token) -> bool:
        if token.text != "," and token.text not in _BREAKS and token.text.strip("!?."):
            return False
        neighbours = self._tokens[max(0, token.index - 1) : token.index + 2]
        is_in_word = len(neighbours) == 3 and neighbours[0].end == token.start == neighbours[2].start - 1
        is_range = len(neighbours) == 3 and neighbours[0].text[-1].isdigit() and neighbours[2].text[0].isdigit()
        return token.index not in self._timed and not (token.text in "-–:." and (is_in_word or is_range))

    def _separates(self, index: int) -> bool:
        """Return whether a token ends a statement or a phrase before a subject."""
        token = self._tokens[index]
        is_link = token.lower in _LINKS | REASONS and (index + 1 in self._subjects or token.lower in ("but", "so"))
        verb = self._subjects.get(index + 1)
        is_link |= token.lower == "after" and verb is not None and verb.tag == "VBD"
        is_link |= token.lower == "and" and self._sentence.head(token).is_verb
        return is_link or self._is_mark(token)

    def _is_separate(self, phrase: Sequence[Token], link: str, *, is_adjacent: bool) -> bool:
        """Return whether a phrase says something of its own, and nothing about the clause after it."""
        if any(word.lower == "that" and following.lower in _CIRCUMSTANCES for word, following in pairwise(phrase)):
            return False  # "It states that in winter, I …"
        if any(token.lower in ("when", "whenever") for token in phrase):
            return False  # It may say when the clause is true.
        if (phrase[0].lower, phrase[0].dep) == ("since", "mark") and phrase[-1].is_verb:
            return True
        return not is_adjacent and (link in REASONS or not self._is_adverbial(phrase))

    def _is_circumstance(self, phrase: Sequence[Token], *, is_adjacent: bool) -> bool:
        """Return whether a phrase says when or where. `is_adjacent`: no comma shows where it ends."""
        first, last = phrase[0], phrase[-1]
        is_time = all(token.index in self._timed or token.lower in _FREQUENCIES for token in phrase)
        if is_time or (first.lower in ("after", "when") and not is_adjacent):
            return True
        is_noun = last.pos in ("NOUN", "PROPN", "NUM") and not any(token.is_verb for token in phrase)
        is_described = self._subjects.get(last.index + 1, first).dep == "relcl"  # "In the town I live in"
        return (first.lower in _CIRCUMSTANCES or first.index in self._timed) and is_noun and not is_described

    def _is_adverbial(self, phrase: Sequence[Token]) -> bool:
        """Return whether a phrase modifies the clause beside it, instead of saying something of its own."""
        first, last = phrase[0], phrase[-1]
        opener = phrase[:2][-1] if first.lower in ("only", "not", "back") else first
        is_condition = first.lower in ("should", "had", "were") and first.index + 1 in self._subjects
        is_time = (last.dep, last.pos) == ("npadvmod", "NOUN") and last.entity_type == "DATE"
        is_modifier = opener.pos in ("ADP", "SCONJ") or all(token.pos == "ADV" for token in phrase)
        return (is_modifier or is_condition or is_time) and first.lower not in _ASIDES

    def _is_question(self, first: Token) -> bool:
        """Return whether a question begins with a token, also one without its mark."""
        if self._words[-1] == "?":
            return first.tag[0] == "W" or first.pos == "AUX" or first.lower in ("any", "right")
        return first.tag[0] == "W" and self._tokens[first.index :][:2][-1].pos == "AUX"

    def _begins_statement(self, link: Token, verb: Token) -> bool:
        """Return whether another statement follows a comma or a conjunction, or only harmless words."""
        start = self._skip(link.index)
        has_break = any(self._is_mark(each) and each.text != "," for each in self._tokens[link.index : start])
        if has_break or start == len(self._tokens):
            return True
        first, links = self._tokens[start], self._words[link.index : start]
        is_linked = not _LINKS.isdisjoint(links)
        is_addressed = (first.dep, first.pos) == ("npadvmod", "PROPN") and self._skip(start + 1) == len(self._tokens)
        is_comment = first.lower in _COMMENTS or (first.tag, first.dep) == ("VBG", "advcl") or "so" in links
        is_second_taste = is_linked and first.lower in TASTE_VERBS and verb.tag == "VBP"
        if is_second_taste or (link.text == "," and (is_addressed or is_comment or self._is_question(first))):
            return True
        verbs = [each for each in self._tokens[start:] if each.is_verb and link.index <= each.first <= start]
        other = self._subjects.get(start) or next((each for each in verbs if is_linked or each is first), None)
        if other is None or first.lower in ("only", "except"):
            return first.lower in _PRONOUNS - {"it"} or (first.lower == "its" and first.dep != "poss")
        head = self._sentence.head(other)
        if other.dep != "conj" or head.index <= verb.index or "but" in links:
            return True
        # It continues a verb in the clause's tail, unless that is an infinitive and it isn't.
        if other.child(*SUBJECTS):
            return links != ["and"] or not head.child(*SUBJECTS)
        return (other.child("aux", "auxpass") or other).tag in ("VBD", "VBP") and not head.child(*SUBJECTS)


def _lacks_its_clause(verb: Token, end: int) -> bool:
    """Return whether a verb is about the clause before it: "…, Tom says"."""
    objects = [each for each in verb.children if verb.index < each.index < end and each.dep not in _NO_OBJECTS]
    return verb.pos == "VERB" and all(verb.lemma in TALK_VERBS and each.lower in ("me", "us") for each in objects)


def _is_tag(words: Sequence[Token]) -> bool:
    """Return whether a question is "right?" or "don't I?"."""
    is_bare = all(each.pos in ("AUX", "PRON", "PART") and each.lower != "you" for each in words)
    return len(words) == 1 or (len(words) <= 3 and is_bare)
