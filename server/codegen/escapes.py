"""Escapes for the characters that a source file can't hold as they are, in Python and TypeScript alike."""

import unicodedata

_UNSAFE_CATEGORIES = frozenset({"Cc", "Cs", "Zl", "Zp"})
"""Control characters, halves of surrogate pairs, and what ends a line in some language."""


def escape_controls(text: str, kept: str = "\n\t") -> str:
    r"""Return the text with an escape for each such character that isn't `kept`. Escape backslashes before.

    >>> print(escape_controls("a\0b"))
    a\u0000b
    """
    return "".join(
        f"\\u{ord(character):04x}"
        if character not in kept and unicodedata.category(character) in _UNSAFE_CATEGORIES
        else character
        for character in text
    )
