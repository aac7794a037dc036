"""The URLs to which the operator lets webhooks send. They are parsed by the library that sends the requests, so that no
URL means one host here and another there."""

import re
from typing import TYPE_CHECKING

from memql.errors import Problem, Refusal, forbidden, invalid
from server.config.auth_settings import split_list

if TYPE_CHECKING:
    from yarl import URL

MAX_URL_CHARACTERS = 2_000
_AMBIGUOUS_PATH = re.compile(r"\.\.|[\\%]")
"""What a receiver could resolve to a path outside of the allowed one. It is searched in the decoded path."""


def check_destination(text: str, destinations: str) -> Refusal | None:
    """Return a refusal unless the URL is at or below one in the setting `webhook_destinations`."""
    url = _parse_url(text)
    if url is None:
        hint = f"write one such as https://example.org/hook, without a password, in {MAX_URL_CHARACTERS:,} characters"
        return invalid("INVALID_VALUE", "this is not a URL that a webhook can have", "url", hint)
    if any(_is_below(url, allowed) for allowed in map(_parse_url, split_list(destinations)) if allowed):
        return None
    hint = "ask the server's operator to add it to the setting `webhook_destinations`"
    return forbidden("DESTINATION_NOT_ALLOWED", "this server sends no webhooks to this URL", "url", hint)


def find_destination_problems(destinations: str) -> list[Problem]:
    """Return what is wrong with the setting `webhook_destinations`."""
    hint = "write one such as https://example.org/hooks, without a wildcard, a password or a query"
    return [
        Problem("SETTING_INVALID", f"entry {number} is not the start of a URL", "webhook_destinations", hint)
        for number, text in enumerate(split_list(destinations), 1)
        if "*" in text or "?" in text or _parse_url(text) is None
    ]


def _parse_url(text: str) -> URL | None:
    from yarl import URL

    if len(text) > MAX_URL_CHARACTERS or not text.isprintable() or " " in text:
        return None
    try:
        url = URL(text)
        is_http = url.scheme in ("http", "https") and url.host and url.port
    except ValueError:
        return None
    has_extras = url.user is not None or url.password is not None or url.fragment
    return url if is_http and not has_extras and not _AMBIGUOUS_PATH.search(url.path) else None


def _is_below(url: URL, allowed: URL) -> bool:
    has_same_origin = (url.scheme, url.raw_host, url.port) == (allowed.scheme, allowed.raw_host, allowed.port)
    return has_same_origin and f"{url.raw_path}/".startswith(f"{allowed.raw_path.rstrip('/')}/")
