"""Tell whether an answer may have taken something from an item that it doesn't cite.

One word is enough, since a name or a number can be the whole secret. A paraphrase in other words is not found.
"""

from collections.abc import Iterable, Mapping

from engine.model.state import ItemState
from engine.text.analyzer import STOP_WORDS, separate_words
from engine.text.citations import remove_unknown_citations
from memql.types.values import Value

_ITEM_TEXTS = ("text", "content", "object", "name", "author", "payload", "metadata", "tags")
_STEM_LETTERS = 5
"""Words that begin with as many equal letters count as one: "allergy" repeats "allergic"."""


class AnswerWords:
    """The words of an answer that neither its question nor the items `others` account for."""

    def __init__(self, answer: Mapping[str, Value], others: Iterable[ItemState]) -> None:
        content = remove_unknown_citations(str(answer["content"]), ())
        self._content = _join_words([content, answer.get("metadata")])
        self._question = _join_words(answer.get("question"))
        self._others = "".join(map(_read_words, others))
        self._stems = _find_stems(self._content) - _find_stems(self._question + self._others)

    def shares_words(self, item: ItemState) -> bool:
        """Return whether the text of the item has one of these words. Its author's name shows no use of it."""
        words = _find_stems(_join_words([item.properties.get(name) for name in ("text", "content")]))
        return not self._stems.isdisjoint(words - _find_stems(_join_words([item.owner, item.properties.get("author")])))

    def may_copy(self, item: ItemState) -> bool:
        """Return whether the item has one of these words, or the answer or its question quotes it in full."""
        if not self._stems.isdisjoint(_find_stems(_read_words(item))):
            return True
        text = str(item.properties.get("text") or item.properties.get("content") or "")
        words = _join_words(text)
        # Two people may ask the same.
        is_quoted = words in self._content or (words in self._question and not text.rstrip().endswith("?"))
        return bool(words.strip()) and is_quoted and words not in self._others


def _read_words(item: ItemState) -> str:
    return _join_words([item.owner, *(item.properties.get(name) for name in _ITEM_TEXTS)])


def _join_words(value: object) -> str:
    """Return the folded words of a value and of all values in it, with a space before and after each."""
    if isinstance(value, Mapping | list):
        return "".join(map(_join_words, value.values() if isinstance(value, Mapping) else value))
    return "" if value is None else f" {' '.join(separate_words(str(value)).split())} "


def _find_stems(words: str) -> set[str]:
    return {
        word.removesuffix("s")[:_STEM_LETTERS] if word.isalpha() else word for word in set(words.split()) - STOP_WORDS
    }
