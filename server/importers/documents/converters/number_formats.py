"""Apply the number format of a spreadsheet's cell, as far as it changes what the number means.

A format has up to three sections, for positive numbers, negative ones and zero, or for conditions such as `[<1]`.
"""

import operator
import re
from collections.abc import Sequence
from decimal import ROUND_HALF_UP, Decimal, localcontext

_SECTION = re.compile(r'(?:^|;)((?:"[^"]*"|[\\_*].|\[[^\]]*\]|[^;])*)')
_CONDITION = re.compile(r"(?:\[[^\]<>=]*\])*\[(<>|[<>]=?|=) *(-?\d*\.?\d+)\]")
_TOKEN = re.compile(r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|\[[^\]]*\]|[_*].|([$€£¥₹% ])|([0#?][0#?,.]*|General)')
_GROUP_TOKEN = re.compile(r'"([^"]*)"|\\(.)|\[[^\]]*\]|[_*].|([0#?])|(.)')
_COMPARISONS = {
    "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge, "=": operator.eq, "<>": operator.ne,
}  # fmt: skip
_SIGNS = "-−() "
_SMALLEST = Decimal("1e-300")


def format_number(number: Decimal, format_: str) -> str:
    """Return a number as its cell shows it. A negative one keeps its minus, unless words or symbols replace that: a
    color would be lost.

    >>> format_number(Decimal(-3), '0" days late";0" days early"'), format_number(Decimal(-3), "0.0;[Red](0.0)")
    ('3 days early', '-3.0')
    """
    sections = [each for each in _SECTION.findall(format_)[:3] if each != "@"] or [""]
    section = _choose_section(number, sections)
    text = _apply_section(abs(number), section)
    if number >= 0:
        return text or f"{number:f}"
    positive = _choose_section(-number, sections)
    if section in (positive, _choose_section(_SMALLEST, sections)):
        return f"-{text}" if text and any(map(str.isdigit, text)) else text or f"{number:f}"
    if text and set(_read_literals(section)) - set(_read_literals(positive) + _SIGNS + "$€£¥₹%"):
        is_signed = re.search(r"[-−(]", re.sub(r'"[^"]*"|\[[^\]]*\]|[\\_*].', "", section))
        return f"-{text}" if is_signed else text
    return f"-{_apply_section(-number, positive) or f'{-number:f}'}"


def _choose_section(number: Decimal, sections: Sequence[str]) -> str:
    conditions = [_CONDITION.match(section) for section in sections]
    if not any(conditions):
        if not number and sections[2:] and any(map(str.isalpha, _read_literals(sections[2]))):
            return sections[2]  # Otherwise it is mostly a dash.
        return sections[1] if number < 0 and sections[1:] else sections[0]
    for index, (section, condition) in enumerate(zip(sections, conditions, strict=True)):
        if condition:
            if _COMPARISONS[condition[1]](number, Decimal(condition[2])):
                return section
        elif index == len(sections) - 1 or (number < 0 if index else number > 0):
            return section
    return ""


def _read_literals(section: str) -> str:
    return "".join("".join(token.groups("")[:4]) for token in _TOKEN.finditer(section))


def _apply_section(number: Decimal, section: str) -> str:
    """Apply the percent sign, currency, words, decimals and leading zeros. Return nothing for fractions, exponents and
    thousands, which are clearer as the plain number."""
    tokens = list(_TOKEN.finditer(section))
    patterns = [token[5] for token in tokens if token[5]]
    if not patterns and any(map(str.isalpha, words := _read_literals(section))):
        return words.strip()
    if len(patterns) > 1:
        return _fill_groups(number, section)
    if not patterns or patterns[0].endswith(","):
        return ""
    number *= 100 if any(token[4] == "%" for token in tokens) else 1
    whole, _, decimals = patterns[0].partition(".")
    with localcontext(rounding=ROUND_HALF_UP):
        digits = format(number, "f" if whole == "General" else f".{len(decimals)}f")
    if whole != "General":
        integer, _, fraction = digits.partition(".")
        fraction = fraction.rstrip("0").ljust(decimals.rfind("0") + 1, "0")
        digits = f"{integer.zfill(whole.count('0'))}.{fraction}".removesuffix(".")
    return "".join(digits if token[5] else "".join(token.groups("")) for token in tokens).strip()


def _fill_groups(number: Decimal, section: str) -> str:
    """Fill the digits of a postal code, phone number or ID into its groups, from the right. Return nothing for other
    formats with several groups.

    >>> _fill_groups(Decimal(21341234), "00000-0000")
    '02134-1234'
    """
    tokens = list(_GROUP_TOKEN.finditer(section))
    places = "".join(token[3] or "" for token in tokens)
    is_quantity = re.search("#+0$", places) or any(token[4] and token[4] not in "-+() :" for token in tokens)
    if is_quantity or number != number.to_integral_value():
        return ""
    digits = f"{number:.0f}".zfill(len(places.lstrip("#?"))).rjust(len(places))
    first = len(digits) - len(places) + 1
    parts = iter([digits[:first], *digits[first:]])
    return "".join(next(parts).strip() if token[3] else "".join(token.groups("")) for token in tokens).strip(" -")
