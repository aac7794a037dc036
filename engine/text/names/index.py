"""An index that finds the candidates for names in a text, in a time that doesn't depend on how many names it has.

It is a trie in a hash table: each run of words with which a part of a name begins has an entry. A word that may be
mistyped is also tried as each word of a name that is one edit away.
"""

from array import array
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS
from engine.text.names.forms import Form, Name
from engine.text.names.places import NamingText
from engine.text.names.usage import is_rare
from engine.text.names.words import create_word_key

_MIN_TYPO_LETTERS = 5
_MAX_EDGE_LETTERS = 4

type _Postings = "dict[int, int | array[int] | None]"
"""The numbers of names by the hash of a key. Most keys have one name, for which an array would be a waste."""


class Hit(NamedTuple):
    """The words of a text from `first` to before `end` have the `key` of the names with these `numbers`, or of parts
    of them."""

    first: int
    end: int
    key: str
    numbers: Sequence[int]


class NameIndex:
    """Names under numbers of the caller's choice. One thread adds to it, and any may read."""

    def __init__(self) -> None:
        self._wholes: _Postings = {}
        self._parts: _Postings = {}
        """With None for a key that only leads to longer ones."""
        self._words: set[str] = set()
        self._words_by_edge: dict[str, list[str]] = {}

    def add(self, name: Name, number: int) -> None:
        for key, part in name.parts.items():
            _post(self._wholes if part.form is Form.WHOLE else self._parts, hash(key), number)
            if part.form not in (Form.TITLE, Form.BEGINNING):
                path = ""
                for word in name.words[part.first : part.end - 1]:
                    path += word.key
                    self._parts.setdefault(hash(path), None)
        for word in name.words:
            if word.folded not in self._words and _may_be_mistyped(word.folded):
                self._words.add(word.folded)
                for edge in _list_edges(word.folded, len(word.folded)):
                    self._words_by_edge.setdefault(edge, []).append(word.folded)

    def find_whole(self, name: Name) -> Sequence[int]:
        """Return the numbers of the names that may be the same as one."""
        numbers = self._wholes.get(hash(next(iter(name.parts), "")))
        return () if numbers is None else (numbers,) if isinstance(numbers, int) else numbers[:]

    def find(self, text: NamingText) -> Iterator[Hit]:
        """Yield the runs of words that have the key of a name, with at most one typo."""
        keys = text.keys
        striking = {
            index for index, word in enumerate(text.words) if is_rare(word.folded) or text.has_own_capital(index)
        }
        suspects = {index + step for index in striking for step in (-1, 0, 1)}
        corrections = {
            index: self._correct(word.folded)
            for index, word in enumerate(text.words)
            if index in suspects and _may_be_mistyped(word.folded)
        }
        for first, word in enumerate(text.words):
            for end, key in self._walk(keys, first, "", corrections):
                if end == first + 1 and word.folded in STOP_WORDS and not text.is_capitalized(first):
                    continue
                # In a large catalog, some name begins with any common word.
                may_be_part = not striking.isdisjoint(range(first, end)) or len(text.list_telling(first, end)) > 1
                for postings in (self._wholes, self._parts) if may_be_part else (self._wholes,):
                    if (numbers := postings.get(hash(key))) is not None:
                        yield Hit(first, end, key, (numbers,) if isinstance(numbers, int) else numbers[:])

    def _walk(
        self, keys: Sequence[str], first: int, path: str, corrections: dict[int, list[str]]
    ) -> Iterator[tuple[int, str]]:
        """Yield the end and the key of each entry that continues a path with the words from `first` on."""
        is_within_word = False
        for index in range(first, len(keys)):
            for correction in () if is_within_word else corrections.get(index, ()):
                if self._has_key(path + correction):
                    yield index + 1, path + correction
                    yield from self._walk(keys, index + 1, path + correction, {})
            path += keys[index]
            if self._has_key(path):
                is_within_word = False
                yield index + 1, path
            elif is_within_word:
                return
            else:
                is_within_word = True  # The text may have split a word of the name in two.

    def _has_key(self, key: str) -> bool:
        code = hash(key)
        return code in self._parts or code in self._wholes

    def _correct(self, word: str) -> list[str]:
        """Return the keys of the words of names that are one edit away."""
        edges = (edge for length in range(len(word) - 1, len(word) + 2) for edge in _list_edges(word, length))
        similar = [other for edge in edges for other in self._words_by_edge.get(edge, ())]
        if set(similar) <= {word}:
            return []

        from rapidfuzz import process
        from rapidfuzz.distance import OSA

        matches = process.extract(word, similar, scorer=OSA.distance, score_cutoff=1, limit=None)
        return sorted({create_word_key(match[0]) for match in matches} - {create_word_key(word)})


def _post(postings: _Postings, code: int, number: int) -> None:
    numbers = postings.get(code)
    if numbers is None:
        postings[code] = number
    elif isinstance(numbers, int):
        postings[code] = array("i", (numbers, number))
    else:
        numbers.append(number)


def _may_be_mistyped(word: str) -> bool:
    """With one edit, a short word or a code is another one."""
    return len(word) >= _MIN_TYPO_LETTERS and word.isalpha() and word not in STOP_WORDS


def _list_edges(word: str, length: int) -> tuple[str, str]:
    """Return the first and the last letters, for a word of a length. One edit leaves either as they are."""
    count = min((length - 1) // 2, _MAX_EDGE_LETTERS)
    return f"{word[:count]}{length}", f"{length}{word[-count:]}"
