"""Compare the settings that a program asks for with those of a server that is running already."""

import os
import re
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import httpx

_QUERY = "{ operations { settings { name value } } }"
_RESPONSE_SECONDS = 120.0
"""The query opens the default tenant, which may have to catch up first."""
_URL_CREDENTIALS = re.compile(r"(?<=//)[^/@\s]+@")
_BOOLEANS = {True: ("true", "t", "yes", "y", "on", "1"), False: ("false", "f", "no", "n", "off", "0")}


def list_differences(settings: Mapping[str, object], url: str, key: str) -> list[str]:
    """Return a phrase for each setting that the server at `url` lacks, or one that says why that is unknown."""
    running = _fetch_settings(url, key)
    if isinstance(running, str):
        return [f"its settings can't be read ({running})"]

    differences = []
    for given_name, value in settings.items():
        name = given_name.strip().replace("-", "_")
        # The server shows addresses without their passwords, and no message may have one.
        text = _URL_CREDENTIALS.sub("", str(value))
        if name not in running:
            differences.append(f"`{name}` is no setting")
        elif not _spells(text, running[name]):
            current = "not set" if running[name] in (None, "") else running[name]
            differences.append(f"`{name}` is {current}, not {text}")
    return differences


def _fetch_settings(url: str, key: str) -> dict[str, object] | str:
    """Return the values of a server's settings by name, or the reason why it doesn't tell them."""
    headers = {"authorization": f"Bearer {key}"} if key else {}
    try:
        # Without TLS, the time to load certificates is saved.
        response = httpx.post(
            f"{url}/graphql",
            json={"query": _QUERY},
            headers=headers,
            timeout=_RESPONSE_SECONDS,
            trust_env=False,
            verify=not url.startswith("http://"),
        ).json()
    except (httpx.HTTPError, ValueError) as error:
        return str(error)

    if errors := response.get("errors"):
        return str(errors[0]["message"])
    if (settings := response["data"]["operations"]["settings"]) is None:
        return "that needs the key of an administrator of all tenants"
    return {setting["name"]: setting["value"] for setting in settings}


def _spells(text: str, value: object) -> bool:
    """Return whether `memql serve --set` would read this text as the value.

    >>> _spells("60", 60.0), _spells("on", True), _spells("none", None), _spells("minilm", "none")
    (True, True, True, False)
    """
    word = text.strip()
    match value:
        case None:
            return word.lower() in ("", "none")
        case bool():
            return word.lower() in _BOOLEANS[value]
        case int() | float():
            with suppress(ValueError):
                return float(word) == value
            return False

    # The server has made its paths absolute.
    return value in (text, word, str(Path.cwd() / os.path.expanduser(word)))  # noqa: PTH111 (no error for `~name`)
