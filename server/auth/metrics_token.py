"""The token that can read `/metrics` and nothing else, so that Prometheus needs no administrator's key.

Its file is read for each request: the token can be replaced while the server runs, and works while etcd is down, when
API keys are refused and the metrics matter most.
"""

import hmac
import re
from pathlib import Path

from memql.errors import Problem
from server.text_files import describe_read_error

MIN_CHARACTERS, MAX_CHARACTERS = 32, 1_000
"""Attempts with this token are not limited, so it must be too long to guess."""
_TOKEN = re.compile(rb"[!-~]{%d,%d}" % (MIN_CHARACTERS, MAX_CHARACTERS))


def find_metrics_token_problems(file: Path | None) -> list[Problem]:
    """Return why the file of `auth.metrics_token_file` can't be used."""
    token = _read_token(file) if file else None
    return [token] if isinstance(token, Problem) else []


def has_metrics_token(authorization: str, file: Path) -> bool:
    """Return whether a header `Authorization` has the token that is in the file."""
    scheme, _, secret = authorization.strip().partition(" ")
    token = _read_token(file) if scheme.lower() == "bearer" else None
    return isinstance(token, bytes) and hmac.compare_digest(secret.strip().encode(), token)


def _read_token(file: Path) -> bytes | Problem:
    try:
        token = file.read_bytes().strip()
    except OSError as error:
        message = f"{file} can't be read: {describe_read_error(error)}"
    else:
        if _TOKEN.fullmatch(token):
            return token
        message = f"{file} must have one word of {MIN_CHARACTERS} to {MAX_CHARACTERS:,} ASCII characters"
    hint = "write one with `openssl rand -hex 32`, and let the server's user read it"
    return Problem("SETTING_INVALID", message, "auth.metrics_token_file", hint)
