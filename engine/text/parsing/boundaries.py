"""Find where a clause begins and ends, and account for the words around it.

A clause is one run of words, since the parser often attaches a phrase to the wrong word. Each word before and after it
must be harmless, belong to another statement, or be kept. Otherwise the clause isn't known to be asserted.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.facts import scope
from engine.text.parsing.tree import SUBJECTS, Sentence, Token

REASONS = frozenset("because cause 'cause cuz bc since as".split())
_LINKS = frozenset("and but so although though whereas plus then & yet".split())
_BREAKS = frozenset("- – — -- ; : ( ... .. … ! ? .".split())
_CIRCUMSTANCES = frozenset("in at on for during after when every each over".split())
"""They begin what stands before a subject and says when or where."""
_ASIDES = frozenset(
    "since because as although though while even besides despite apart aside speaking to with other".split()
)
"""They begin what stands before a subject and leaves the clause true."""
_COMMENTS = frozenset("which who where".split())
_PRONOUNS = frozenset("i we he she they it".split())
_TALK_VERBS, _TASTE_VERBS = read_words("verbs.classes.talk"), read_words("verbs.classes.taste")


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
        self._hedges, self._frames = scope.find_words(words, scope.HEDGES), scope.find_words(words, scope.FRAMES)
        self._openers = scope.find_words(words, scope.OPENERS) - {*timed}
        self._quoted = sentence.find_quoted()
        self.fillers = scope.find_words(words, scope.FILLERS) - {*timed, *self._quoted}
        self._subjects = {token.first: sentence.head(token) for token in sentence.tokens if token.dep in SUBJECTS}

    def read_lead(self, start: int) -> Lead | None:
        """Return what the words before a position add to the clause that begins there; None if that isn't known."""
        if scope.is_governed(self._words[:start]):
            return None
        circumstances: list[Token] = []
        end, is_hedged = start, False
        while end > 0:
            first = next((index + 1 for index in range(end - 1, -1, -1) if self._separates(index)), 0)
            harmless = self._openers | self._frames | self._hedges
            kept = [index for index in range(first, end) if index not in harmless]
            phrase = self._tokens[kept[0] : kept[-1] + 1] if kept else ()
            is_hedged |= not self._hedges.isdisjoint(range(kept[-1] if kept else first, end))
            link = self._sentence.word_at(first - 1)
            is_aside = bool(phrase) and phrase[0].lower == "since" and phrase[0].dep == "mark" and phrase[-1].is_verb
            if phrase and self._is_circumstance(phrase, is_adjacent=end == start):
                circumstances[:0] = phrase
            elif phrase and not is_aside and (end == start or (self._is_adverbial(phrase) and link not in REASONS)):
                return None
            elif phrase:
                if any(
                    each.lower == "that" and self._sentence.word_at(each.index + 1) in _CIRCUMSTANCES for each in phrase
                ):
                    return None  # "It states that in winter, I …"
                break
            if link in REASONS and not {"not", "n't", "just", "as"}.isdisjoint(
                self._words[max(0, first - 3) : first - 1]
            ):
                return None
            if link not in (",", ":"):
                break
            end = first - 1
        return Lead(tuple(circumstances), is_hedged)

    def find_end(self, verb: Token) -> int:
        """Return the position after the last word of a verb's clause."""
        for token in self._tokens[verb.index + 1 :]:
            if token.index in self._quoted or token.index in self._timed:
                continue
            if self._is_mark(token) and token.text != ",":
                return token.index
            if (
                (token.text == "," or token.lower in _LINKS)
                and self._words[token.index - 1 : token.index + 1] != ["back", "then"]
                and self._begins_statement(token, verb)
            ):
                return token.index - (self._words[token.index - 1] == "even")
            is_unmarked = token.lower in _PRONOUNS and self._tokens[token.index - 1].pos not in (
                "SCONJ",
                "ADP",
                "CCONJ",
            )
            if (
                is_unmarked
                and token.index in self._subjects
                and not verb.covers(token)
                and token.index > verb.index + 1
            ):
                return token.index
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
        is_linked = not _LINKS.isdisjoint(links)
        has_subject = any(token.index in self._subjects for token in rest)
        if (links == ["and"] or not (has_subject or is_linked)) and scope.has_doubt(self._words[start:stop]):
            return None
        is_report = (
            has_subject
            and len(rest) <= 6
            and any(map(_lacks_its_clause, rest))
            and not is_linked
            and rest[0].tag[0] != "W"
            and "?" not in self._words[stop:]
        )
        is_limit = rest[0].lower in ("only", "except", "or") or (rest[0].lower in scope.NEGATIONS and not has_subject)
        is_adverbial = not is_linked and rest[0].lower not in _COMMENTS and self._is_adverbial(rest)
        return None if is_report or is_limit or (is_adverbial and self._words[-1] != "?") else Lead()

    def continues(self, end: int, start: int) -> bool:
        """Return whether only "and" and harmless words stand between the end of a clause and a position."""
        return end < start <= self._skip(end) and "or" not in self._words[end:start]

    def _skip(self, index: int) -> int:
        """Return the first position from this one that has no mark, link or harmless word."""
        words = self._words
        while index < len(words) and (
            index in self._openers
            or words[index] in _LINKS
            or words[index : index + 2] == ["even", "though"]
            or self._is_mark(self._tokens[index])
        ):
            index += 1
        return index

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
        return (
            self._is_mark(token)
            or is_link
            or (token.dep == "cc" and token.lower == "and" and self._sentence.head(token).is_verb)
        )

    def _is_circumstance(self, phrase: Sequence[Token], *, is_adjacent: bool) -> bool:
        if all(
            token.index in self._timed or token.lower in scope.LIMITING_ADVERBS - {"once", "first"} for token in phrase
        ):
            return True
        is_whole = phrase[-1].pos in ("NOUN", "PROPN", "NUM") and not any(token.is_verb for token in phrase)
        is_whole = is_whole and self._subjects.get(phrase[-1].index + 1, phrase[0]).dep != "relcl"
        if phrase[0].lower in ("after", "when") and not is_adjacent:
            return True
        return (phrase[0].lower in _CIRCUMSTANCES or phrase[0].index in self._timed) and is_whole

    def _is_adverbial(self, phrase: Sequence[Token]) -> bool:
        """Return whether a phrase modifies the clause beside it, instead of saying something of its own."""
        first = phrase[0]
        is_condition = first.lower in ("should", "had", "were") and first.index + 1 in self._subjects
        is_modifier = first.pos in ("ADP", "SCONJ") or all(token.pos == "ADV" for token in phrase) or is_condition
        is_modifier |= first.lower in ("only", "not", "back") and len(phrase) > 1 and phrase[1].pos in ("ADP", "SCONJ")
        return (
            is_modifier
            or (phrase[-1].dep == "npadvmod" and phrase[-1].pos == "NOUN" and phrase[-1].entity_type == "DATE")
        ) and first.lower not in _ASIDES

    def _begins_statement(self, link: Token, verb: Token) -> bool:
        """Return whether another statement follows a comma or a conjunction, or only harmless words."""
        start = self._skip(link.index)
        if start == len(self._tokens) or any(
            self._is_mark(each) and each.text != "," for each in self._tokens[link.index : start]
        ):
            return True
        first, links = self._tokens[start], self._words[link.index : start]
        is_linked = not _LINKS.isdisjoint(links)
        if link.text == ",":
            is_addressed = (
                first.dep == "npadvmod" and first.pos == "PROPN" and self._skip(start + 1) == len(self._tokens)
            )
            is_comment = first.lower in _COMMENTS or (first.tag, first.dep) == ("VBG", "advcl") or "so" in links
            is_question = self._words[-1] == "?" and (
                first.tag[0] == "W" or first.lower in ("any", "right") or first.pos == "AUX"
            )
            if is_addressed or is_comment or is_question:
                return True
        if is_linked and first.lower in _TASTE_VERBS and verb.tag == "VBP":
            return True
        if first.lower in ("only", "except"):
            return False
        phrases = [each for each in self._tokens[start:] if each.is_verb and link.index <= each.first <= start]
        other = self._subjects.get(start) or next((each for each in phrases if is_linked or each is first), None)
        if other is None:
            return first.lower in _PRONOUNS - {"it"} or (first.lower == "its" and first.dep != "poss")
        if other.child(*SUBJECTS):
            head = self._sentence.head(other)
            is_inner = other.dep == "conj" and head.index > verb.index and head.child(*SUBJECTS) is not None
            return not (is_inner and links == ["and"])
        finite = other.child("aux", "auxpass") or other
        is_own = other.head <= verb.index or other.dep != "conj"
        return (
            is_own
            or "but" in links
            or (finite.tag in ("VBD", "VBP") and not self._sentence.head(other).child(*SUBJECTS))
        )


def _lacks_its_clause(verb: Token) -> bool:
    """Return whether a verb is about the clause before it: "…, Tom says"."""
    objects = [
        each for each in verb.children if each.index > verb.index and each.dep not in ("punct", "advmod", *SUBJECTS)
    ]
    return verb.pos == "VERB" and all(verb.lemma in _TALK_VERBS and each.lower in ("me", "us") for each in objects)


def _is_tag(words: Sequence[Token]) -> bool:
    """Return whether a question is "right?" or "don't I?"."""
    return len(words) == 1 or (
        len(words) <= 3 and all(each.pos in ("AUX", "PRON", "PART") and each.lower != "you" for each in words)
    )
