"""The calls that one context may quote."""

from dataclasses import dataclass

from engine.database.projections.columns.version_columns import Mask


@dataclass(frozen=True, slots=True)
class CallScope:
    """`mask` has the principal's visible calls that pass the filter, if it `is_filtered`. They are `is_demanded` if the
    caller wants them whatever the request is about. `stream` is the root of the request's own conversation, or 0.
    `text` is the request without the turns that may have completed it."""

    mask: Mask
    is_filtered: bool
    is_demanded: bool
    stream: int
    text: str
