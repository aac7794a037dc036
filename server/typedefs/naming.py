"""The names that the typed API makes from those of types and fields. Clients use them, so the rules can't change."""

import re
from collections.abc import Container

_WORD = re.compile(r"[A-Z]+(?![a-z])\d*|[A-Z]?[a-z]+\d*|\d+")
_IRREGULAR_PLURALS = {"person": "people", "child": "children"}
_BETTER_ENDINGS = (
    ("(kni|wi|li)fe", r"\1ves"),
    ("(el|al|wol|lea|loa|thie|scar|whar)f", r"\1ves"),
    ("(s|x)is", r"\1es"),
    ("(matr|append|vert|ind)[ie]x", r"\1ices"),
    ("(her|potat|tomat|ech|vet|torped)o", r"\1oes"),
    ("(criteri|phenomen)on", r"\1a"),
    ("^(dat|medi|bacteri|curricul|strat)um", r"\1a"),
    ("(alumn|cact|fung|nucle|radi|stimul|syllab)us", r"\1i"),
    ("(epoch|stomach|monarch|tech)", r"\1s"),
    ("^(|wo|.*s|chair|fire|fisher|fore|police|post|work)man", r"\1men"),
    ("woman", "women"),
    ("person", "people"),
    ("child", "children"),
    ("quiz", "quizzes"),
    ("^([ml])ouse", r"\1ice"),
    ("^(f|t|g)oo(t|th|se)", r"\1ee\2"),
    ("^ox", "oxen"),
)
"""Endings of words whose plurals `pluralize` gets wrong. A library's rules could change with its next release."""
_WITHOUT_PLURAL = re.compile(
    r"(?!(?:alias|atlas|bias|canvas|gas|lens)$).*[^isu]s|menus|people|children|(?:wo)?men|(?:meta)?data|media|criteria"
    r"|.*(?:fish|ware)|aircraft|deer|sheep|staff|equipment|information|feedback|music|research"
)
"""Words that are plurals already, or have none."""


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
    """Return the regular English plural of a name. A list has it if its `correct_plural` is taken.

    >>> [pluralize(name) for name in ("category", "box", "day", "salesPerson")]
    ['categories', 'boxes', 'days', 'salesPeople']
    """
    last = (split_words(name) or [name])[-1]
    if (plural := _IRREGULAR_PLURALS.get(last.lower())) and name.endswith(last):
        return name.removesuffix(last) + last[0] + plural[1:]
    if name.endswith("y") and name[-2:-1] not in "aeiou":
        return f"{name[:-1]}ies"
    return name + ("es" if name.endswith(("s", "x", "z", "ch", "sh")) else "s")


def correct_plural(name: str) -> str:
    """Return the English plural of a name, which can be the name itself.

    >>> [correct_plural(name) for name in ("users", "timeSeries", "bookShelf", "status", "analysis", "category")]
    ['users', 'timeSeries', 'bookShelves', 'statuses', 'analyses', 'categories']
    """
    last = (split_words(name) or [name])[-1]
    if not name.endswith(last) or last.isupper():
        return pluralize(name)
    if _WITHOUT_PLURAL.fullmatch(last.lower()):
        return name
    for ending, replacement in _BETTER_ENDINGS:
        plural, count = re.subn(f"{ending}$", replacement, last.lower())
        if count:
            return name.removesuffix(last) + last[0] + plural[1:]
    return pluralize(name)


def name_list(type_name: str) -> str:
    """Return the name of a type's list. It differs from that of the field which finds one node.

    >>> name_list("Shelf"), name_list("Users")
    ('shelves', 'allUsers')
    """
    singular = lower_first(type_name)
    plural = correct_plural(singular)
    return f"all{upper_first(type_name)}" if plural == singular else plural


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
