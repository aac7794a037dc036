"""Read the HTTP header `Retry-After` (RFC 9110, section 10.2.3)."""

import math
from email.utils import parsedate_to_datetime

from engine.runtime.clock import Clock


def parse_retry_after(value: str, clock: Clock, max_seconds: float) -> float:
    """Return the seconds that the header asks to wait, given as a number or as a date; 0 if it has neither."""
    try:
        seconds = float(value)
    except ValueError:
        try:
            seconds = parsedate_to_datetime(value).timestamp() - clock.now() / 1e6
        except ValueError, OverflowError:
            return 0.0
    return min(seconds, max_seconds) if math.isfinite(seconds) and seconds > 0 else 0.0
