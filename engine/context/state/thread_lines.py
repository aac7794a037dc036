"""The thread that a request is about."""

from engine.context.draft import Draft
from engine.context.request import Request
from engine.context.state.own_items import OwnItems


def add_thread(draft: Draft, own: OwnItems, request: Request, max_bytes: int) -> None:
    """Add the thread that the request is about, if any."""
