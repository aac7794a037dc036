"""Find names in a text by patterns: capitalized words, addresses, tickets and handles. The functions are pure, and
rather miss a name than invent one.

A capital letter means little where every word may have one: at the start of a sentence, in a heading, or in a language
that capitalizes nouns. A single word there is no name unless the same text has it elsewhere, or it is known already
(see the gazetteer). Amounts and dates are no entities: they would be hubs that connect unrelated items.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise

from engine.text.analyzer import STOP_WORDS
from engine.text.english import read_words
from engine.text.english.grammar import CONTRACTED
from engine.text.english.names import OWNED_TITLE
from engine.text.languages.detection import find_language, read_local_words
from engine.text.machine_text import blank_markup
from engine.text.noise_filter import UNINFORMATIVE_WORDS

MAX_NAME_LENGTH = 120
"""Characters of a name. Anything longer is a line of other text."""
MAX_NAME_WORDS = 8
"""Words of a name, as in "Museum of Modern Art of New York City"."""
MAX_ACRONYM_LENGTH = 3
"""Letters of a word in capitals that counts as a name. Longer ones are emphasized words, unless they can't be words."""


@dataclass(frozen=True, slots=True)
class EntityMention:
    """A name as written in a text, its category if the pattern determines it, and the abbreviation that the text
    defines for it."""

    name: str
    category: str | None
    start: int
    abbreviation: str | None = None


_URL = re.compile(r"https?://[^\s<>\"'`|\\^{}]+", re.IGNORECASE)
_EMAIL = re.compile(r"(?<![\w.+-])[\w.+-]{1,64}@[\w-]+(?:\.[\w-]+)*\.[^\W\d_]{2,}(?![\w-])")
_HANDLE = re.compile(r"(?<![\w@./])@([^\W\d_][\w-]{1,38}\w)")
_TICKET = re.compile(r"(?<![\w-])([A-Z][A-Z0-9]{1,9})-\d{1,6}(?![\w-])")
_STANDARDS = read_words("words.entity_patterns.standards")
_QUOTED_TITLE = re.compile(r"[\"“]([^\W\d_a-z][^\"“”\n]{2,80})[.,!]?[\"”]")
_TITLE_SMALL_WORDS = read_words("words.entity_patterns.title_small_words")
_CODE = re.compile(r"```.*?(?:```|\Z)|`[^`\n]*`", re.DOTALL)
_WORD = re.compile(r"[^\W_]+(?:[-'’&][^\W_]+|\.[a-z]{2,3}(?![a-z]))*")
_STATES = read_words("words.entity_patterns.states")
_ACRONYMS = read_words("words.entity_patterns.acronyms")
_ONSETS = read_words("words.entity_patterns.onsets")
_LETTERS = re.compile(r"[^\W\d_]+(?:-[^\W\d_]+)*")
_VOWEL = re.compile("[aeiouy]")
_POSSESSIVE = re.compile(r"['’][sS]?\Z")
_ENDS_SENTENCE = re.compile(r"[.!?…:;\n\r\"“”«»()\[\]{}*•|>—–]|^\s*-\s|\s-\s")
_TITLES = read_words("words.entity_patterns.titles")
_JOINS = read_words("words.entity_patterns.joins")

_TIMES = read_words("words.entity_patterns.times")
_NO_NAMES = read_words("words.entity_patterns.no_names")
_OPENERS = read_words("words.entity_patterns.openers")
_SMALL = read_words("words.entity_patterns.small")
_NEVER_NAMES = STOP_WORDS | _TIMES | _NO_NAMES


def find_mentions(text: str) -> list[EntityMention]:
    """Return the names in the text, without duplicates and in the order of their first mention."""
    mentions, rest = find_marked_names(text)
    return sort_mentions([*mentions, *find_capitalized_names(rest)])


def sort_mentions(mentions: Iterable[EntityMention]) -> list[EntityMention]:
    """Return the first mention of each name, in the order of the text."""
    unique: dict[str, EntityMention] = {}
    for mention in sorted(mentions, key=lambda mention: mention.start):
        if 1 < len(mention.name) <= MAX_NAME_LENGTH:
            unique.setdefault(mention.name.casefold(), mention)
    return list(unique.values())


def can_be_name(word: str) -> bool:
    """Return whether a word with a capital letter may be part of a name, unlike "Monday", "OK" and "NEVER"."""
    if word == word.lower():
        return False
    if len(word) == 1:
        return word not in "IA"
    if word.isupper() and (word in _STATES or _is_emphasized(word)):
        return False
    folded = word.casefold()
    return CONTRACTED.sub("", folded) not in _NEVER_NAMES and _TIMES.isdisjoint(folded.split("-"))


def _is_emphasized(word: str) -> bool:
    """Return whether a word in capitals is no acronym: it is long, has vowels, and begins like an English word."""
    lower = word.lower()
    if len(word) <= MAX_ACRONYM_LENGTH or not _LETTERS.fullmatch(word) or not _VOWEL.search(lower):
        return False
    has_odd_onset = lower[:2].isascii() and not _VOWEL.search(lower[:2]) and lower[:2] not in _ONSETS
    return lower not in _ACRONYMS and not has_odd_onset


def is_cut_name(text: str, end: int) -> bool:
    """Return whether a name goes on after the character `end`, as "C++" and "St. Louis" do after their first word."""
    last_word = text[max(0, end - 6) : end].rpartition(" ")[2]
    return text.startswith(("+", "#"), end) or (last_word.lower() in _TITLES and text.startswith(". ", end))


def find_marked_names(text: str) -> tuple[list[EntityMention], str]:
    """Return the addresses, handles, tickets and quoted titles in a text, and the text with "|" in place of these and
    of code."""
    mentions: list[EntityMention] = []
    rest = _CODE.sub(_blank_out, blank_markup(text))

    # A sign is much quicker to look for than a pattern, and most texts have none of them.
    if "://" in rest:
        mentions += (EntityMention(_clean_url(match[0]), "url", match.start()) for match in _URL.finditer(rest))
        rest = _URL.sub(_blank_out, rest)
    if "@" in rest:
        mentions += (EntityMention(match[0].lower(), "email", match.start()) for match in _EMAIL.finditer(rest))
        rest = _EMAIL.sub(_blank_out, rest)
        mentions += (EntityMention(match[1], "person", match.start()) for match in _HANDLE.finditer(rest))
        rest = _HANDLE.sub(_blank_out, rest)

    tickets = list(_TICKET.finditer(rest)) if "-" in rest else []
    mentions += (EntityMention(it[0], None if it[1] in _STANDARDS else "ticket", it.start()) for it in tickets)
    owned_titles = OWNED_TITLE.finditer(rest) if "'s" in rest or "’s" in rest else ()
    for match in (*_QUOTED_TITLE.finditer(rest), *owned_titles):
        if match.re.pattern == OWNED_TITLE.pattern or is_title(match[1]):
            mentions.append(EntityMention(" ".join(match[1].rstrip(".,").split()), "work", match.start(1)))
            rest = rest[: match.start(1)] + "|" * len(match[1]) + rest[match.end(1) :]
    return mentions, _TICKET.sub(_blank_out, rest) if tickets else rest


def find_urls(text: str) -> Iterator[tuple[int, str]]:
    """Yield the start of each URL in a text, and the URL without the punctuation of its sentence."""
    return ((match.start(), _trim_url(match[0])) for match in _URL.finditer(text))


def blank_urls(text: str) -> str:
    """Return the text with "|" in place of its URLs."""
    return _URL.sub(_blank_out, text) if "://" in text else text


def is_title(text: str) -> bool:
    """Return whether a quotation is the title of a work: several words, all capitalized but the small ones."""
    words = text.split()
    return (
        1 < len(words) <= MAX_NAME_WORDS
        and all(word in _TITLE_SMALL_WORDS or not word[0].islower() for word in words)
        and sum(word not in _TITLE_SMALL_WORDS and word[:1].isupper() for word in words) > 1
    )


def _blank_out(match: re.Match[str]) -> str:
    """Replace a match with a gap that ends a sentence, so that no name spans it."""
    return "|" * len(match[0])


def _clean_url(url: str) -> str:
    """Return the URL without the punctuation of the sentence, the fragment and the last slash."""
    return _trim_url(url).partition("#")[0].rstrip("/")


def _trim_url(url: str) -> str:
    url = url.partition("]")[0] if "[" not in url else url  # It is the text of a link.
    return (url if "(" in url else url.partition(")")[0]).rstrip(".,;:!?*")


# Capitalized words


@dataclass(slots=True)
class _Token:
    word: str
    folded: str
    start: int
    end: int
    starts_sentence: bool
    """Whether a sentence starts with the word."""
    can_be_name: bool
    """Whether it may be part of a name."""

    @property
    def has_name_shape(self) -> bool:
        """Whether it has a capital where only names have one: GitHub, iPhone, NBA."""
        lower = self.word.lower()
        return self.word[1:] != lower[1:] or (self.word[0] != lower[0] and "." in self.word)

    @property
    def is_initial(self) -> bool:
        """Whether it is a single letter or a number such as Q3, which may be part of a name but isn't a name."""
        return sum(map(str.isalpha, self.word)) < 2


def find_capitalized_names(text: str) -> Iterator[EntityMention]:
    """Yield the names that only their capitals give away, in a text from `find_marked_names`."""
    offset = 0
    for line in text.splitlines(keepends=True):
        tokens = _tokens(line, offset)
        offset += len(line)
        if _has_meaningless_capitals(line, tokens):
            continue
        names_elsewhere = {token.folded for token in tokens if token.can_be_name and not token.starts_sentence}
        capitalizes_nouns = _capitalizes_nouns(tokens)
        before_names = read_local_words(find_language(line), "before_names")
        places = {token.start for before, token in pairwise(tokens) if before.folded in before_names}
        for run in _find_runs(text, tokens):
            if all(token.is_initial for token in run):
                continue
            # German writes every noun with a capital, and often has two in a row: "meine Tochter Lena".
            if before_names and not (run[0].start in places if len(run) > 1 else run[0].has_name_shape):
                continue
            is_doubtful = capitalizes_nouns or (run[0].starts_sentence and run[0].folded not in names_elsewhere)
            if len(run) == 1 and is_doubtful and not run[0].has_name_shape:
                continue
            name = " ".join(text[run[0].start : run[-1].end].split())
            yield EntityMention(name, None, run[0].start)


def _tokens(line: str, offset: int) -> list[_Token]:
    tokens: list[_Token] = []
    end = 0
    for match in _WORD.finditer(line):
        between = line[end : match.start()]
        follows_title = tokens and tokens[-1].folded in _TITLES and between.strip() == "."
        starts_sentence = not tokens or (not follows_title and _ENDS_SENTENCE.search(between) is not None)
        word, start = _POSSESSIVE.sub("", match[0]), offset + match.start()
        tokens.append(_Token(word, word.casefold(), start, start + len(word), starts_sentence, can_be_name(word)))
        end = match.end()
    return tokens


def _has_meaningless_capitals(line: str, tokens: list[_Token]) -> bool:
    """Return whether the capitals of a line carry no information: it is all in capitals, or a heading that capitalizes
    small words as well."""
    letters = [character for character in line if character.isalpha()]
    if len(tokens) > 2 and sum(map(str.isupper, letters)) > 0.6 * len(letters):
        return True
    small = [token for token in tokens if not token.starts_sentence and token.folded in _SMALL]
    return any(token.word != token.folded and not token.word.isupper() for token in small) and len(tokens) > 2


def _capitalizes_nouns(tokens: list[_Token]) -> bool:
    """Return whether many words are capitalized and few are English, so that they may be nouns as well as names."""
    capitals = sum(token.can_be_name and not token.starts_sentence for token in tokens)
    english = sum(token.folded in STOP_WORDS for token in tokens)
    return len(tokens) >= 8 and capitals > 0.25 * len(tokens) and english < 0.15 * len(tokens)


def _find_runs(text: str, tokens: list[_Token]) -> Iterator[list[_Token]]:
    """Iterate over names as lists of adjacent words, including small words such as "of" between them."""
    index = 0
    while index < len(tokens):
        if not tokens[index].can_be_name or _is_sentence_capital(tokens, index):
            index += 1
            continue
        run, next_index = [tokens[index]], index + 1
        while next_index < len(tokens) and next_index - index < MAX_NAME_WORDS:
            end = next_index
            while end < len(tokens) and tokens[end].word in _JOINS and end - next_index < 2:
                end += 1
            last = min(end, len(tokens) - 1)
            if not tokens[last].can_be_name or not _are_adjacent(text, tokens[next_index - 1 : last + 1]):
                break
            run += tokens[next_index : last + 1]
            next_index = last + 1
        yield run
        index = next_index


def _is_sentence_capital(tokens: list[_Token], index: int) -> bool:
    """Return whether the word is only capitalized as the first of a sentence, and the name comes after it: "Ask Ada",
    "Visiting Ada"."""
    token = tokens[index]
    if not token.starts_sentence or token.has_name_shape:
        return False
    return token.folded in _OPENERS or token.folded in UNINFORMATIVE_WORDS or token.folded.endswith(("ing", "ly", "ed"))


def _are_adjacent(text: str, tokens: list[_Token]) -> bool:
    """Return whether each token is separated from the next only by a space, an ampersand, or the period of a title."""
    return all(
        not following.starts_sentence
        and text[current.end : following.start].strip() in ("", "&", "." if current.folded in _TITLES else "")
        for current, following in pairwise(tokens)
    )
