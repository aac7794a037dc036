"""Find all days that a text may name. Unlike the rest of this package, it doesn't choose among the readings."""

from datetime import date, datetime

from engine.text.languages.detection import OTHER, find_language

_MAX_SEARCHED_CHARACTERS = 500
"""dateparser takes seconds for a long row of figures."""
_READINGS = (("DMY", "past"), ("MDY", "future"), ("YMD", "current_period"))


def list_possible_days(text: str, moment: datetime) -> set[date]:
    """Return the days that the end of a text names, with the day before the month and after it, and in the past and
    the future of a moment."""
    from dateparser.search import search_dates  # It takes most of a second.

    language = find_language(text)
    languages = [language if language and language != OTHER else "en"]
    days: set[date] = set()
    for order, tense in _READINGS:
        settings = {"DATE_ORDER": order, "PREFER_DATES_FROM": tense, "RELATIVE_BASE": moment.replace(tzinfo=None)}
        try:
            matches = search_dates(text[-_MAX_SEARCHED_CHARACTERS:], languages, settings)
        except ValueError, OverflowError:  # The language is unknown, or a number is too large for a year.
            continue
        days.update(time.date() for _, time in matches or ())
    return days
