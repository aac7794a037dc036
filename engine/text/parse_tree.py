"""Parsed sentences: tokens with their parts of speech and dependencies, in the labels of spaCy's English models."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

SUBJECTS = ("nsubj", "nsubjpass", "csubj", "expl")


@dataclass(eq=False, slots=True)
class Token:
    """A word or a mark. `start` and `end` are its characters in the text. `index`, `head`, `first` and `last` are
    positions in its sentence: its own, that of the token on which it depends, and the ends of its phrase.
    `is_common`: the dictionary has it as a noun, a verb or an adjective."""

    text: str
    lemma: str
    pos: str
    tag: str
    dep: str
    find_entity_type: Callable[[], str] = field(repr=False)
    is_common: bool
    start: int
    end: int
    index: int
    head: int
    first: int
    last: int
    children: list[Token] = field(default_factory=list, repr=False)
    is_name_part: bool = False
    """Whether it is in a person's name although it looks like a verb, as in "Ann May"."""

    @property
    def entity_type(self) -> str:
        """The type of the entity that has this token, or "". The first use in a paragraph may run a model, so test it
        after other conditions."""
        return self.find_entity_type()

    @property
    def lower(self) -> str:
        return self.text.lower()

    @property
    def cue(self) -> str:
        """The word to compare with those of hearsay and doubt. The "Said" of "Omar Said" is none of them."""
        is_name = self.index > 0 and self.tag == "NNP" and self.text.istitle() and self.entity_type == "PERSON"
        return "name" if is_name else self.lower

    @property
    def is_verb(self) -> bool:
        return self.pos in ("VERB", "AUX")

    def child(self, *dependencies: str) -> Token | None:
        """Return the first token that depends on this one in one of these ways."""
        return next((child for child in self.children if child.dep in dependencies), None)

    def find_children(self, *dependencies: str) -> list[Token]:
        return [child for child in self.children if child.dep in dependencies]

    def covers(self, other: Token) -> bool:
        """Return whether the other token is in the phrase of this one."""
        return self.first <= other.index <= self.last


@dataclass(eq=False, frozen=True, slots=True)
class Sentence:
    tokens: Sequence[Token]

    @property
    def start(self) -> int:
        return self.tokens[0].start

    @property
    def end(self) -> int:
        return self.tokens[-1].end

    @property
    def root(self) -> Token:
        return next((token for token in self.tokens if token.head == token.index), self.tokens[0])

    def head(self, token: Token) -> Token:
        return self.tokens[token.head]

    def phrase(self, token: Token) -> Sequence[Token]:
        """Return a token with all that depends on it."""
        return self.tokens[token.first : token.last + 1]

    def find_quoted(self, *, parentheses: bool = True) -> set[int]:
        """Return the positions of the tokens in quotation marks or parentheses, with these."""
        positions: set[int] = set()
        for kind in ('"“”', "'", "()" * parentheses):
            marks = [token.index for token in self.tokens if token.text in kind]
            for start, end in zip(marks[::2], marks[1::2], strict=False):
                positions.update(range(start, end + 1))
        return positions

    def word_at(self, index: int) -> str:
        """Return the token at a position in lower case; nothing outside the sentence."""
        return self.tokens[index].lower if 0 <= index < len(self.tokens) else ""


@dataclass(eq=False, frozen=True, slots=True, weakref_slot=True)
class ParsedText:
    """The English sentences of a text. `foreign` are the characters of its paragraphs in other languages."""

    sentences: Sequence[Sentence]
    foreign: Sequence[tuple[int, int]] = ()


def join_tokens(tokens: Sequence[Token]) -> str:
    """Return tokens as text, with a space where the text has any characters between them."""
    parts = [
        f" {token.text}" if number and token.start > tokens[number - 1].end else token.text
        for number, token in enumerate(tokens)
    ]
    return "".join(parts)
