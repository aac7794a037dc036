"""Give a theme a title of a few words, from the phrases that its memories share: "Brass key", "Kids & nature".

A phrase is a run of informative words. No parser says which are nouns: a phrase counts for more where an article or a
preposition precedes it.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from engine.memory.lifecycle.themes.theme_text import Quote, find_prose_sentences, informative_words, word_stem
from engine.text.english import read_words
from engine.text.english.grammar import AFTER_VERBS, VERB_OR_ADVERB

_MAX_PHRASE_WORDS, _MAX_TITLE_WORDS, _MAX_PHRASES = 3, 4, 2
_MAX_WORD_LENGTH = 24
"""Characters of a word in a title. Longer ones are addresses, or whole clauses of a script without spaces."""
_TOKEN = re.compile(r"[^\s,;:.!?()\[\]\"“”*…—–/]+(?:[./][^\s,;:.!?()\[\]\"“”*…—–/]+)*|\S")
_PLAIN_WORD = re.compile(r"[^\W\d_][^\s'’@/_=]*")
_BEFORE_NOUNS = read_words("words.themes.before_nouns")
_PROGRAM_WEIGHT = 0.3
"""What it counts that an assistant or a tool uses a phrase, where a person counts 1."""
_BARE_WEIGHT = 0.3
"""What a phrase counts that never follows an article or a preposition."""
_FURTHER_WORD_FACTOR = 1.8
"""How much more a phrase says with each further word."""
_SECOND_PHRASE_SHARE = 0.5
"""Share of the score of a phrase of several words that another one needs to join it."""


@dataclass(slots=True)
class _Phrase:
    """The uses of a phrase: in which memories, in which of them like a noun, and the quotable spellings. A name
    has a capital letter within a sentence."""

    memories: set[int] = field(default_factory=set)
    as_noun: set[int] = field(default_factory=set)
    spellings: Counter[str] = field(default_factory=Counter)
    is_name: bool = False


def select_title_phrases(
    texts: Mapping[int, str], by_people: Collection[int], quotes: Sequence[Quote], keywords: Mapping[str, float]
) -> list[str]:
    """Return the one or two phrases that say most about these memories, as one of `quotes` spells them; none if they
    share none."""
    stem_weights: defaultdict[str, float] = defaultdict(float)
    for word, weight in keywords.items():
        stem_weights[word.removesuffix("s")] += weight
    phrases = _collect_phrases(texts, quotes)

    def count(memories: Collection[int]) -> float:
        return sum(1 if memory in by_people else _PROGRAM_WEIGHT for memory in sorted(memories))

    def score(words: tuple[str, ...]) -> float:
        phrase = phrases[words]
        uses = _BARE_WEIGHT * count(phrase.memories) + (1 - _BARE_WEIGHT) * count(phrase.as_noun)
        weight = max(stem_weights.get(word, 0.0) for word in words)
        return float((uses * weight) ** 0.5 * _FURTHER_WORD_FACTOR ** (len(words) - 1))

    scores = {words: score(words) for words, phrase in phrases.items() if len(phrase.memories) > 1 and phrase.spellings}
    candidates = sorted((words for words in scores if scores[words]), key=lambda words: (-scores[words], words))
    # A habit of speech can be more frequent than the subject. Other languages have no known nouns, and keep all.
    subjects = [words for words in candidates if phrases[words].as_noun or phrases[words].is_name]
    selected: list[tuple[str, ...]] = []
    for words in subjects or candidates:
        used_words = [word for each in selected for word in each]
        if len(selected) == _MAX_PHRASES or (
            len(used_words) > 1 and scores[words] < _SECOND_PHRASE_SHARE * scores[selected[0]]
        ):
            break
        is_new = set(map(word_stem, words)).isdisjoint(map(word_stem, used_words))
        is_noun = bool(phrases[words].as_noun)
        if is_new and (is_noun or not selected) and len(used_words) + len(words) <= _MAX_TITLE_WORDS:
            selected.append(words)
    return [phrases[words].spellings.most_common(1)[0][0] for words in selected]


def format_title(phrases: Sequence[str]) -> str:
    """Return the title with these phrases or keywords. An ampersand joins them in any language."""
    title = " & ".join(phrases[:_MAX_PHRASES])
    first_word = title.partition(" ")[0]
    return title[0].upper() + title[1:] if first_word.islower() else title


def _collect_phrases(texts: Mapping[int, str], quotes: Sequence[Quote]) -> Mapping[tuple[str, ...], _Phrase]:
    """Return the phrases of the texts by their words, without case and plurals."""
    phrases: defaultdict[tuple[str, ...], _Phrase] = defaultdict(_Phrase)
    quotable_sentences = {quote.sentence for quote in quotes}
    fold_word = cache(_fold_word)  # For this call only: a lasting cache would keep words that were erased.
    for memory, text in texts.items():
        for sentence in find_prose_sentences(text):
            for words, spelling, is_noun in _find_phrases(sentence, fold_word):
                phrase = phrases[words]
                phrase.memories.add(memory)
                phrase.is_name |= spelling.istitle() and not sentence.startswith(spelling)
                if is_noun:
                    phrase.as_noun.add(memory)
                if sentence in quotable_sentences:
                    # A capital at the beginning of a sentence says nothing about the word.
                    phrase.spellings[spelling] += 1 if sentence.startswith(spelling) else 2
    return phrases


def _find_phrases(sentence: str, fold_word: Callable[[str], str]) -> Iterator[tuple[tuple[str, ...], str, bool]]:
    """Yield the words and the spelling of each phrase, and whether it stands where a noun does."""
    run: list[tuple[int, str]] = []
    previous = ""
    for token in _TOKEN.finditer(sentence):
        word = token[0]
        if not (folded_word := fold_word(word)):
            run, previous = [], word.casefold()
            continue
        run.append((token.start(), folded_word))
        if not VERB_OR_ADVERB.match(word) and not AFTER_VERBS.match(sentence, token.end()):
            for length in range(1, min(len(run), _MAX_PHRASE_WORDS) + 1):
                words = tuple(folded for _, folded in run[-length:])
                yield words, sentence[run[-length][0] : token.end()], previous in _BEFORE_NOUNS


def _fold_word(word: str) -> str:
    """Return the form in which a word is compared; empty if it can't be part of a title."""
    folded_words = informative_words(word) if len(word) <= _MAX_WORD_LENGTH and _PLAIN_WORD.fullmatch(word) else []
    return folded_words[-1].removesuffix("s") if folded_words else ""
