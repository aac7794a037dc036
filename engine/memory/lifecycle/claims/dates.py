"""The date of a document, by which its statements are ordered instead of by the time of its put."""

import re
from contextlib import suppress
from datetime import UTC, datetime

from engine.model.documents import is_section, read_headings, read_metadata
from engine.model.state import ItemState
from engine.text.time_expressions import find_time_expressions, to_datetime
from memql.types.values import micros

_AROUND_DATE = re.compile(r"(?<!\d)[-_/](?=\d{4}-\d\d)|(?<=\d{4}-\d\d-\d\d)[-_./]")
"""What joins a date to the rest of a path."""
_YEAR = re.compile(r"(?<![^\W_])(?:19|20)\d\d(?![^\W_])")


def find_date(section: ItemState, told: datetime | None = None) -> datetime | None:
    """Return the date of a section. It is that of the nearest heading that is a date, as in a diary; or else the `date`
    in its metadata, the one that the model was `told`, or one in its title or its file's path. Return None without one,
    or if it isn't before the put."""
    if not is_section(section):
        return None
    metadata = read_metadata(section)
    headings = (_read_date(heading, is_whole=True) for heading in reversed(read_headings(metadata)))
    names = (_read_date(str(metadata.get(name) or "")) for name in ("title", "source"))

    date = next(filter(None, (*headings, _read_date(str(metadata.get("date") or "")), told, *names)), None)
    return date if date and micros(date) < section.valid_from else None


def _read_date(text: str, *, is_whole: bool = False) -> datetime | None:
    """Return the last moment of the last time with a year that a text has. With `is_whole`, it may have little else.

    >>> str(_read_date("Report of 2019")), _read_date("Founded in 2019", is_whole=True)
    ('2019-12-31 23:59:59.999999+00:00', None)
    """
    years = list(_YEAR.finditer(text))
    if not years:
        return None
    with suppress(ValueError):
        time = datetime.fromisoformat(text)
        if time.hour or time.minute:
            return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)

    expressions = find_time_expressions(_AROUND_DATE.sub(" ", text), None)
    if expressions:
        start, end, last = expressions[-1].start, expressions[-1].end, expressions[-1].time_span.end
    else:
        start, end = years[-1].span()
        last = micros(datetime(int(years[-1][0]) + 1, 1, 1, tzinfo=UTC))
    return to_datetime(last - 1) if not is_whole or (start == 0 and 2 * end >= len(text)) else None
