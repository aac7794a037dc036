"""When two names are the same, so that they need no second node.

That is stricter than finding a name in a text, where the words around it decide: "Adam" and "Adams" stay apart.
"""

from engine.text.analyzer import compose
from engine.text.names.forms import Name
from engine.text.names.words import split_words


def create_identity_key(name: str) -> str:
    """Return what a name shares with itself in another case, and without accents, punctuation or its article.

    >>> create_identity_key("The Café-Nord Ltd.") == create_identity_key("cafe nord ltd")
    True
    """
    # "A 1.12" is not "A 11.2".
    return "".join(f" {word}" if word[0].isdigit() else word for word in list_name_words(name)).strip()


def list_name_words(name: str) -> list[str]:
    """Return the folded words of a name, without its article."""
    parsed = Name(name)
    return [word.folded for word in parsed.words[int(parsed.has_article) :]]


def is_part_of_name(part: str, name: str) -> bool:
    """Return whether a name has all words of another, and more.

    >>> is_part_of_name("okafor", "Sam Okafor"), is_part_of_name("Sam Okafor", "sam okafor")
    (True, False)
    """
    return set(list_name_words(part)) < set(list_name_words(name))


def has_name(text: str, name: str) -> bool:
    """Return whether a text has the words of a name in a row."""
    parsed = Name(name)
    words = [word.folded for word in parsed.words[int(parsed.has_article) :]]
    own = [word.folded for word in split_words(compose(text))]
    is_separate = any(own[first : first + len(words)] == words for first in range(len(own)))

    # Some scripts have no spaces between words.
    return bool(words) and (is_separate or (not name.isascii() and parsed.text in compose(text)))
