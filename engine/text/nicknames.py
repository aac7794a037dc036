"""The short forms of names, and how people are addressed by them."""

import re
from itertools import dropwhile

from engine.text.analyzer import compose, fold, whole_words_pattern
from engine.text.english import read_words
from engine.text.english.names import FORMS_OF_ADDRESS, GREETINGS, NAME_ENDINGS, NICKNAMES

_MIN_LENGTH = 3
"""Letters of a short form: shorter ones fit too many names."""


_TITLES = read_words("words.nicknames.titles")
_LEGAL_FORMS = read_words("words.names.legal_forms")


def find_first_name(name: str) -> str:
    """Return the first name of "Ada Byron" and of "Dr. Ada Byron". Return nothing for "Dr. Byron", since the only name
    after a title may be that of a family."""
    words = name.split()
    rest = list(dropwhile(lambda word: fold(compose(word)).text.strip(".") in _TITLES, words))
    return rest[0] if rest and (len(rest) > 1 or len(rest) == len(words)) else ""


def strip_title(name: str) -> str:
    """Return "Byron" for "Dr. Byron", and a name without a form of address as it is."""
    return FORMS_OF_ADDRESS.sub("", name)


def is_legal_form(word: str) -> bool:
    """Return whether a word is one such as "Ltd." or "S.A."."""
    return word.replace(".", "") in _LEGAL_FORMS


def strip_legal_form(name: str) -> str:
    """Return "Norda" for "Norda Co., Ltd.", and another name as it is."""
    words = name.replace(",", " ").split()
    rest = list(dropwhile(is_legal_form, reversed(words)))
    return name if len(rest) == len(words) else " ".join(reversed(rest))


def has_fewer_middle_names(short: str, long: str) -> bool:
    """Return whether a person's name is another one without its middle names, or with their initials.

    >>> [has_fewer_middle_names(each, "Ada Mae Vik") for each in ("Ada Vik", "Ada M. Vik", "Ada K. Vik", "Mae Vik")]
    [True, True, False, False]
    """
    words, long_words = (fold(compose(name)).text.replace(".", " ").split() for name in (short, long))
    if not 2 <= len(words) <= len(long_words) or words == long_words:
        return False
    if (words[0], words[-1]) != (long_words[0], long_words[-1]):
        return False

    middle = words[1:-1]
    long_middle = long_words[1:-1]
    if len(middle) != len(long_middle):
        return not middle
    return all(word in (other, other[0]) for word, other in zip(middle, long_middle, strict=True))


def short_forms(name: str) -> set[str]:
    """Return the short forms of a full name, folded: "mel", "mela" and so on for "Melanie Park"."""
    first_name = _fold_first_name(name)
    beginnings = {first_name[:end] for end in range(_MIN_LENGTH, len(first_name))}
    beginnings |= {f"{beginning}s" for beginning in beginnings if len(beginning) == _MIN_LENGTH} - {first_name}  # Pats
    return beginnings | set(NICKNAMES.get(first_name, "").split())


def is_other_name(short_form: str, name: str) -> bool:
    """Return whether a short form from `short_forms` can as well be somebody else's full name: "robert" for "Roberta",
    but not "rob" for "Robert"."""
    first_name = _fold_first_name(name)
    if short_form in NICKNAMES.get(first_name, "").split():
        return False
    return NAME_ENDINGS.fullmatch(first_name.removeprefix(short_form)) is not None


def _fold_first_name(name: str) -> str:
    return fold(compose(find_first_name(name))).text


def addresses(text: str, name: str) -> bool:
    """Return whether a text speaks to somebody by that name: "Hey Mel!", "Mel, did you …", "… right, Mel?"."""
    pattern = whole_words_pattern(fold(compose(name)).text)
    folded = fold(compose(text)).text
    patterns = (rf"\b(?:{GREETINGS}),?\s+{pattern}", rf"(?:\A|[.!?]\s+){pattern},", rf",\s+{pattern}\s*(?:[.!?]|\Z)")
    return any(re.search(each, folded) for each in patterns)
