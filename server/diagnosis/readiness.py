"""Ask the running server of a data directory for its state. It may have other settings than the command that asks."""

from collections.abc import Mapping
from typing import Any

import httpx

from server.config.auth_settings import ADMIN_KEY
from server.config.listener import is_local
from server.config.settings import Settings
from server.config.trusted_certificates import create_system_tls_context

READINESS_ERRORS = (httpx.HTTPError, httpx.InvalidURL, ValueError, KeyError)
"""Without the administrator's key, the report lacks all parts but its status."""
_TIMEOUT_SECONDS = 10


def read_readiness(settings: Settings, url: str) -> Mapping[str, Any]:
    """Return the report of /readyz, as the administrator gets it."""
    key_file = settings.data / ADMIN_KEY
    headers = {"authorization": f"Bearer {key_file.read_text('utf-8').strip()}"} if key_file.exists() else {}

    # A proxy can't reach this machine's own addresses.
    with httpx.Client(verify=create_system_tls_context(), trust_env=not is_local(httpx.URL(url).host)) as http:
        report: Mapping[str, Any] = http.get(f"{url}/readyz", headers=headers, timeout=_TIMEOUT_SECONDS).json()
    return report
