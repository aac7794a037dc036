"""Read the profile in `~/.aws` that the command `aws` would use. obstore itself reads only variables."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

from engine.database.backup.store_errors import find_invalid_variable

_CREDENTIAL_VARIABLES = ("AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_SKIP_SIGNATURE")
_OPTIONS = (
    ("region", "region", ("AWS_REGION", "AWS_DEFAULT_REGION")),
    ("endpoint", "endpoint_url", ("AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3")),
)
"""Options of obstore, each with its name in a profile and the variables that take precedence."""
_EXPIRED = datetime.fromtimestamp(0, UTC)


class ProfileError(Exception):
    """The profile can't be used. The message has nothing of its content."""


def read_profile_options() -> dict[str, Any]:
    """Return the options of obstore for the profile; none if variables have credentials, or the profile has none.

    Raise `ProfileError`.
    """
    if any(map(os.environ.get, _CREDENTIAL_VARIABLES)):
        return {}
    from botocore.session import Session

    with _translate_errors():
        session = Session()
        profile = session.get_scoped_config()
        # obstore gets the role of a container or a machine itself, and only when it sends a request.
        for name in ("container-role", "iam-role"):
            session.get_component("credential_provider").remove(name)
        credentials = session.get_credentials()
    if credentials is None:
        return {}

    def provide_credentials() -> dict[str, Any]:
        with _translate_errors():
            current = credentials.get_frozen_credentials()
        _check_value("aws_access_key_id", "AWS_ACCESS_KEY_ID", current.access_key)
        _check_value("aws_session_token", "AWS_SESSION_TOKEN", current.token or "")
        # botocore caches and renews temporary credentials, so obstore has to ask it again.
        return {
            "access_key_id": current.access_key, "secret_access_key": current.secret_key, "token": current.token,
            "expires_at": _EXPIRED,
        }  # fmt: skip

    options: dict[str, Any] = {"credential_provider": provide_credentials}
    for option, name, variables in _OPTIONS:
        if profile.get(name) and not os.environ.keys() & variables:
            options[option] = str(profile[name])
            _check_value(name, variables[0], options[option])
    return options


def _check_value(name: str, variable: str, value: str) -> None:
    if find_invalid_variable({variable: value}):
        raise ProfileError(f"`{name}` is not valid")


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except Exception as error:  # botocore passes on the errors of a `credential_process`, with its output.
        raise ProfileError(type(error).__name__) from None
