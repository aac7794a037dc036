"""Tell the codes by which tools and people name things, such as `BK-65480` or `src/app.py`, from words and amounts."""

import re

_TOKEN = re.compile(r"[^\W_](?:[\w./@-]*[^\W_])?")
_CODE = re.compile(
    r"(?=.*\d)(?=.*[A-Za-z]).{4,}|[A-Z]{6,}|[A-Z]+[-_][A-Z_-]+|\d{4,}"
    r"|.*\w[/@]\w.*\.\w+|\w{2,}\.[a-z]{2,4}"  # Paths, addresses and files.
)
_DATE_OR_MEASURE = re.compile(r"(?:19|20)\d\d(?:-\d\d.*)?|[\d.]+-?[A-Za-z]+")
_MAX_CHARACTERS = 100
_QUOTATION = re.compile(rf'(?<!\w)["“]([^"“”\n]{{1,{_MAX_CHARACTERS}}})["”]')


def is_identifier(text: str) -> bool:
    """Return whether a whole text is a code.

    >>> [is_identifier(each) for each in ("BK-65480", "src/app.py", "2026-08-03", "15-inch", "economy")]
    [True, True, False, False, False]
    """
    if len(text) > _MAX_CHARACTERS or not _TOKEN.fullmatch(text) or not _CODE.fullmatch(text):
        return False
    # Booking codes such as 4WQLHD begin with a digit too.
    return not _DATE_OR_MEASURE.fullmatch(text) or (text.isupper() and text.isalnum() and len(text) > 5)


def find_identifiers(text: str) -> list[str]:
    """Return the distinct codes of a text, in their order."""
    return list(filter(is_identifier, dict.fromkeys(_TOKEN.findall(text))))


def find_quoted_phrases(text: str) -> list[str]:
    """Return the phrases that a text has in quotation marks. Like a code, they are meant letter for letter.

    >>> find_quoted_phrases('Who wrote "not before spring," and “why”?')
    ['not before spring']
    """
    phrases = (each.strip(" .,!?") for each in _QUOTATION.findall(text))
    return [each for each in phrases if " " in each]


def has_identifier(text: str, identifier: str) -> bool:
    """Return whether a text has a code as a whole, in any case: `BK-12` isn't in `BK-123`."""
    text = text.lower()
    identifier = identifier.lower()
    if identifier not in text:
        return False
    # In JSON, a line break before it ends with a letter.
    return re.search(rf"(?:(?<![^\W_])|(?<=\\[nt])){re.escape(identifier)}(?![^\W_])", text) is not None
