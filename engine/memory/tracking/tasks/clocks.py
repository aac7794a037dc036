"""Read an hour and its time zone."""

import re
from datetime import date, datetime, time, timedelta, timezone, tzinfo
from functools import cache

from engine.text.english import tasks as english
from memql.types.temporal.zones import load_zone, zone_names

END_OF_DAY = time(23, 59, 59)
_FIRST_MORNING_HOUR = 7
"""Nobody has an appointment "at 3" in the night."""
_MAX_OFFSET_HOURS = 14


def read_clock(match: re.Match[str], text: str) -> tuple[time, bool]:
    """Return the hour, and whether it may also mean the evening."""
    if match["named"]:
        return END_OF_DAY if match["named"] == "midnight" else time(12), False
    hour, suffix = english.NUMBERS.get(match["hour"]) or int(match["hour"]), match["suffix"] or ""
    is_open = hour < 12 and match["hour"][0] != "0" and not english.MORNING.search(text)
    if suffix.startswith(("a", "p")):
        hour, is_open = hour % 12 + 12 * suffix.startswith("p"), False
    elif is_open and (hour < _FIRST_MORNING_HOUR or english.EVENING.search(text)):
        hour, is_open = hour + 12, False
    fraction = match["half"] or ""
    minutes = 30 if "half" in fraction else -15 if "to" in fraction else 15 if fraction else int(match["minute"] or 0)
    return (datetime.combine(date(2000, 1, 2), time(hour)) + timedelta(minutes=minutes)).time(), is_open


def read_zone(match: re.Match[str]) -> tzinfo | None:
    if match["hours"]:
        offset = timedelta(hours=abs(int(match["hours"])), minutes=int(match["minutes"] or 0))
        is_valid = offset <= timedelta(hours=_MAX_OFFSET_HOURS)
        return timezone(-offset if match["hours"][0] == "-" else offset) if is_valid else None
    name = list_zones().get(match["name"] or match["city"])
    return load_zone(name) if name else None


@cache
def list_zones() -> dict[str, str]:
    """Return the zones by their cities and their usual names, in lower case."""
    cities = {name.rpartition("/")[2].replace("_", " ").lower(): name for name in sorted(zone_names()) if "/" in name}
    return cities | {word: name for name, words in english.ZONES.items() for word in words.split()}
