"""Prepare authentication when the server starts: check the settings, open the key store, and create the administrator's
key."""

from pathlib import Path
from urllib.parse import urlsplit

from engine.clock import Clock
from memql.errors import Problem, Refusal, suggest_name
from server.auth.api_keys import KeyRequest, KeyStore
from server.auth.credential_database import CredentialDatabase, create_private_file
from server.auth.identity import LOCAL, ROLES, Role
from server.auth.local_access import find_key_requirement
from server.auth.metrics_token import find_metrics_token_problems
from server.auth.origins import invalid_origins
from server.auth.token_claims import find_mapping_problems
from server.config.auth_settings import ADMIN_KEY, Jwt, split_list
from server.config.listener import base_path_problems, exposure_problems, is_local, trusted_proxy_problems
from server.config.settings import Settings

_ASYMMETRIC = frozenset("RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA".split())


def startup_problems(settings: Settings) -> list[Problem]:
    """Return the problems for which the server must not start: settings that are unusable, or that would admit
    unauthorized callers."""
    auth = settings.auth
    return [
        *exposure_problems(settings),
        *base_path_problems(settings.base_path),
        *trusted_proxy_problems(auth.trusted_proxies),
        *find_metrics_token_problems(auth.metrics_token_file),
        *invalid_origins(split_list(auth.origins)),
        *_jwt_problems(auth.jwt),
    ]


def _jwt_problems(settings: Jwt) -> list[Problem]:
    """Return the problems of the JWT settings; none if tokens are disabled."""
    if not settings.keys:
        return []
    problems = [
        Problem("SETTING_INVALID", f"`{name}` is required, since `auth.jwt.keys` enables tokens", name,
                "otherwise tokens issued for other systems would be valid here")
        for name, value in (("auth.jwt.issuer", settings.issuer), ("auth.jwt.audience", settings.audience))
        if not value
    ]  # fmt: skip
    for algorithm in sorted(set(split_list(settings.algorithms)) - _ASYMMETRIC):
        hint = suggest_name(algorithm, _ASYMMETRIC) or f"supported are {', '.join(sorted(_ASYMMETRIC))}"
        problems.append(Problem("SETTING_INVALID", f"`{algorithm}` is not supported", "auth.jwt.algorithms", hint))
    if "://" in settings.keys and not _is_trusted_source(settings.keys):
        message = "the keys must be fetched over https, or from this machine"
        problems.append(Problem("SETTING_INVALID", message, "auth.jwt.keys", "or name a file"))
    return [*problems, *find_mapping_problems(settings)]


def _is_trusted_source(source: str) -> bool:
    """Return whether the address is https or on this machine: whoever can alter keys in transit can forge tokens."""
    address = urlsplit(source)
    return address.scheme == "https" or (address.scheme == "http" and is_local(address.hostname or ""))


def requires_local_key(settings: Settings) -> bool:
    """Return whether callers from this machine need a key, too."""
    return find_key_requirement(settings) is not None


def open_key_store(settings: Settings, clock: Clock, database: CredentialDatabase | None = None) -> KeyStore:
    """Open the API keys of the data directory, or those in `database`."""
    database = database or CredentialDatabase(settings.data, clock)
    return KeyStore(database, clock, cache_size=settings.auth.cached, max_keys=settings.auth.keys)


def ensure_admin_key(data: Path, keys: KeyStore) -> Path | Refusal:
    """Return the file with the administrator's key, and create the key if there is no valid one.

    There is no default password. The key belongs to the same principal as the local user.
    """
    path = data / ADMIN_KEY
    if path.exists():
        is_valid = keys.is_valid(path.read_text("utf-8-sig", "replace").strip())
        if isinstance(is_valid, Refusal):
            return is_valid
        if is_valid:
            return path
        path.unlink()
    administrator = LOCAL.principal.id
    new_key = keys.create(
        KeyRequest(ADMIN_KEY, None, administrator, Role.ADMIN, ROLES[Role.ADMIN], created_by=administrator)
    )
    if isinstance(new_key, Refusal):
        return new_key
    create_private_file(path, f"{new_key.text}\n".encode())
    return path
