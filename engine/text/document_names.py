"""Find known names in a section of a document.

People type names in any case, but a document is edited text: there, "film" and "Film critics agree" don't name an
entity called Film. Nor do the words in an address, or in a block of code.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from engine.text.entity_patterns import blank_urls
from engine.text.gazetteer import EntityRef, Lexicon, find_entities
from engine.text.names.features import Dictionary

_SHADOW = EntityRef("", key="")
"""Stands for a name that has no entity yet."""
_LINK_TARGET = re.compile(r"(?<=\])\([^()\s]{1,2000}\)|^ {0,3}\[[^\]\n]{1,300}\]:[ \t]*\S+[ \t]*$", re.MULTILINE)
_FENCED_CODE = re.compile(r"^[ \t]*```.*?^[ \t]*```", re.DOTALL | re.MULTILINE)
_BLOCK_END = re.compile(r"\n(?=[ \t]*(?:[\n|]|[-+*] |\d+[.)] ))")
_OPENING = re.compile(r"(?:\A|[.!?…:;|>\[]|\n\s*\n|(?:\A|\n)\s*(?:[-+*•]|\d+[.)]))[\s\"“«(*_`#]*\Z")
_WORD_BEFORE, _WORD_AFTER = re.compile(r"(\w+)[ -]\Z"), re.compile(r"[ -](\w+)")
_CONTEXT_CHARACTERS = 40


def find_document_names(
    text: str, lexicons: Sequence[Lexicon], dictionary: Dictionary | None, new_names: Iterable[str] = ()
) -> Iterator[tuple[int, int, EntityRef]]:
    """Iterate over the known names in a composed text as start, end and entity.

    A part of a longer name, known or among the `new_names`, counts only if it has several words and ends that name:
    "Emperor Joseph II" names Joseph II, but "New York Times" doesn't name New York.
    """
    prose = _blank_code_and_addresses(text)
    shadows = Lexicon()
    for name in new_names:
        shadows.add(name, _SHADOW)
    for start, end, entity in find_entities(prose, [*lexicons, shadows], dictionary, is_edited=True):
        if entity is not _SHADOW:
            yield start, end, entity
        for space in re.finditer(r"\s+(?=\S+\s)", prose[start:end]):
            first = start + space.end()
            endings = find_entities(prose[first:end], lexicons, dictionary, is_edited=True)
            inner_start, inner_end, inner = next(endings, (0, 0, _SHADOW))
            if (inner_start, inner_end) == (0, end - first):
                yield first, end, inner


def split_blocks(text: str) -> list[str]:
    """Return the paragraphs, items and rows of a text, without code and addresses. No name spans two of them."""
    return _BLOCK_END.split(_blank_code_and_addresses(text))


def _blank_code_and_addresses(text: str) -> str:
    return blank_addresses(_FENCED_CODE.sub(lambda code: "|" * len(code[0]), text))


def blank_addresses(text: str) -> str:
    """Return the text without URLs and the targets of links. Nothing else moves."""
    return blank_urls(blank_link_targets(text))


def blank_link_targets(text: str) -> str:
    """Return the text without the targets of links, which a reader doesn't see. Nothing else moves."""
    return _LINK_TARGET.sub(lambda match: "|" * len(match[0]), text) if "]" in text else text


def is_sentence_opening(text: str, start: int) -> bool:
    """Return whether any word at `start` may have a capital: it begins a sentence, an item, a cell or a link."""
    return _OPENING.search(text, max(0, start - _CONTEXT_CHARACTERS), start) is not None


def is_in_capitalized_run(text: str, start: int, end: int) -> bool:
    """Return whether a word stands beside another one with a capital, as "Film" does in "Best Film"."""
    before, after = _WORD_BEFORE.search(text, max(0, start - _CONTEXT_CHARACTERS), start), _WORD_AFTER.match(text, end)
    follows_name = before is not None and before[1][0].isupper() and not is_sentence_opening(text, before.start())
    return follows_name or (after is not None and after[1][0].isupper())


def count_lower_case(text: str, word: str) -> int:
    """Return how often a text uses a word in lower case, in the singular or the plural, outside of paths and code."""
    return len(re.findall(rf"(?<![\w/.@`-]){re.escape(word.lower().removesuffix('s'))}s?(?![\w/`-]|\.\w)", text))
