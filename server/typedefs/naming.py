"""The names that the typed API makes from those of types and fields. Clients use them, so the rules can't change."""

import re
from collections.abc import Container

_WORD = re.compile(r"[A-Z]+(?![a-z])\d*|[A-Z]?[a-z]+\d*|\d+")
_IRREGULAR_PLURALS = {"person": "people", "child": "children"}


def lower_first(name: str) -> str:
    """Return the name of a field for that of a type.

    >>> lower_first("OrderLine"), lower_first("URLRule"), lower_first("FAQ")
    ('orderLine', 'urlRule', 'faq')
    """
    first = _WORD.match(name)
    return first[0].lower() + name[first.end() :] if first else name


def upper_first(name: str) -> str:
    return name[:1].upper() + name[1:]


def pluralize(name: str) -> str:
    """Return the regular English plural of a name. `@plural` is for all others.

    >>> [pluralize(name) for name in ("category", "box", "day", "salesPerson")]
    ['categories', 'boxes', 'days', 'salesPeople']
    """
    last = (split_words(name) or [name])[-1]
    if (plural := _IRREGULAR_PLURALS.get(last.lower())) and name.endswith(last):
        return name.removesuffix(last) + last[0] + plural[1:]
    if name.endswith("y") and name[-2:-1] not in "aeiou":
        return f"{name[:-1]}ies"
    return name + ("es" if name.endswith(("s", "x", "z", "ch", "sh")) else "s")


def to_constant(*names: str) -> str:
    """Return the name of an enum value for a path of fields.

    >>> to_constant("customer", "postalCode"), to_constant("orderID")
    ('CUSTOMER_POSTAL_CODE', 'ORDER_ID')
    """
    return "_".join(word.upper() for name in names for word in split_words(name))


def split_words(name: str) -> list[str]:
    return _WORD.findall(name)


def find_free_name(name: str, taken: Container[str]) -> str:
    """Return the name, with as many underscores at its end as it needs to differ from those that are taken."""
    while name in taken:
        name += "_"
    return name
