"""What an erasure leaves, although it may repeat what is erased."""

from typing import Literal, NamedTuple

type RetentionCause = Literal["other_sources", "not_permitted", "source"]
"""Why an item stays: it was also derived from others, the principal may not erase it, or a selected item was derived
from it or has replaced it."""


class Retention(NamedTuple):
    """Why an item stays. `origin` is the root of the erased item to which it is related, or 0."""

    cause: RetentionCause
    origin: int
