"""Cache the JSON Web Key Set (JWKS) of an identity provider, loaded from a file or an https address with the first
token.

The keys are fetched again when a token names an unknown key, which is how providers rotate keys, but at most once per
`fetch_floor_seconds`; and when they are older than `fresh_seconds`, since a key may have been withdrawn. If a fetch
fails, the cached keys stay valid for the same time once more, and no longer.
"""

import asyncio
from collections.abc import Mapping
from math import inf
from pathlib import Path
from types import MappingProxyType
from urllib.parse import urlsplit

import httpx
import orjson
import structlog
from jwt import PyJWK
from jwt.exceptions import PyJWTError

from engine.runtime.clock import Clock
from memql.errors import Refusal, unavailable
from server.config.auth_settings import Jwt, split_list
from server.config.listener import is_local
from server.config.trusted_certificates import create_tls_context
from server.text_files import decode_text

NO_KEYS: Mapping[str, PyJWK] = MappingProxyType({})
_MAX_AGE_FACTOR = 2
"""Keys are rejected at this multiple of `fresh_seconds` while the provider does not answer."""

log = structlog.get_logger("memql")


class JwksCache:
    """The public keys of the provider by their ids. `setting` names their source in the log. Use it only on the event
    loop."""

    def __init__(self, settings: Jwt, clock: Clock, setting: str) -> None:
        self._setting = setting
        self._settings = settings
        self._clock = clock
        self._algorithms = frozenset(split_list(settings.algorithms))
        self._keys: Mapping[str, PyJWK] = NO_KEYS
        self._fetched_at: float | None = None
        self._attempted_at: float | None = None
        self._fetch_lock = asyncio.Lock()

    async def get_key(self, id_: str) -> PyJWK | Refusal | None:
        """Return the key with this id; None if the provider has none."""
        if id_ not in self._keys or not self._is_fresh():
            async with self._fetch_lock:
                if (id_ not in self._keys or not self._is_fresh()) and self._may_fetch():
                    await self._refresh()
        if self._age() >= _MAX_AGE_FACTOR * self._settings.fresh_seconds:
            message = "the keys to verify tokens with are unavailable"
            return unavailable(
                "KEYS_UNREACHABLE", message, "try again in a moment; see `auth.jwt.keys`", is_temporary=True
            )
        return self._keys.get(id_)

    def is_current(self, key: PyJWK) -> bool:
        """Return whether what this key has verified is still valid: the provider lists it, and no fetch is due."""
        return self._keys.get(key.key_id or "") is key and self._is_fresh()

    def _is_fresh(self) -> bool:
        age, fresh = self._age(), self._settings.fresh_seconds
        return age < fresh or (age < _MAX_AGE_FACTOR * fresh and not self._may_fetch())

    def _age(self) -> float:
        return inf if self._fetched_at is None else self._clock.monotonic() - self._fetched_at

    def _may_fetch(self) -> bool:
        now = self._clock.monotonic()
        return self._attempted_at is None or now - self._attempted_at >= self._settings.fetch_floor_seconds

    async def _refresh(self) -> None:
        self._attempted_at = self._clock.monotonic()
        try:
            async with asyncio.timeout(self._settings.fetch_timeout_seconds):
                content = await self._fetch()
            keys = self._parse_keys(orjson.loads(decode_text(content)))
        except (OSError, ValueError, TypeError, TimeoutError, httpx.HTTPError, httpx.InvalidURL) as error:
            log.warning(f"the keys in `{self._setting}` can't be fetched", problem=_describe_failure(error))
            return
        if not keys:
            log.warning(f"`{self._setting}` has no signature key with a `kid` and one of `auth.jwt.algorithms`")
        # An unchanged key stays the same object, so that the tokens that it has verified stay cached.
        unchanged_keys = {id_: key for id_, key in self._keys.items() if id_ in keys and _is_same_key(key, keys[id_])}
        self._keys, self._fetched_at = {**keys, **unchanged_keys}, self._clock.monotonic()

    async def _fetch(self) -> bytes:
        source, max_bytes = self._settings.keys, self._settings.keyset_bytes
        if "://" not in source:
            return await asyncio.to_thread(_read_file, source, max_bytes)
        async with (
            create_provider_client(source, self._settings.fetch_timeout_seconds) as http,
            http.stream("GET", source) as response,
        ):
            response.raise_for_status()
            content = bytearray()
            async for chunk in response.aiter_bytes():
                content += chunk
                if len(content) > max_bytes:
                    raise ValueError("longer than `auth.jwt.keyset_bytes`")
            return bytes(content)

    def _parse_keys(self, document: object) -> Mapping[str, PyJWK]:
        """Return the usable keys of a key set by id: asymmetric signature keys of an allowed algorithm.

        Others are ignored, as RFC 7517 recommends.
        """
        keys: dict[str, PyJWK] = {}
        entries = document["keys"] if isinstance(document, dict) and isinstance(document.get("keys"), list) else None
        if entries is None:
            raise ValueError("not a JWK set")
        for entry in entries:
            if not isinstance(entry, dict) or entry.get("use", "sig") != "sig" or entry.get("kty") == "oct":
                continue
            try:
                key = PyJWK(entry)
            except PyJWTError, ValueError, TypeError, KeyError:
                continue
            if key.algorithm_name in self._algorithms and isinstance(key.key_id, str):
                keys[key.key_id] = key
        return keys


def create_provider_client(url: str, timeout: float) -> httpx.AsyncClient:
    """Return a client for one address of an identity provider. It follows no redirect: only that one is trusted."""
    address = urlsplit(url)
    verify = create_tls_context() if address.scheme == "https" else True
    return httpx.AsyncClient(verify=verify, trust_env=not is_local(address.hostname or ""), timeout=timeout)


def _is_same_key(key: PyJWK, other: PyJWK) -> bool:
    return key.algorithm_name == other.algorithm_name and bool(key.key == other.key)


def _describe_failure(error: Exception) -> str:
    """Return why a fetch failed, without the address, which may contain a secret."""
    match error:
        case httpx.HTTPStatusError(response=response):
            return f"status {response.status_code}" + ("; redirects are not followed" if response.is_redirect else "")
        case TimeoutError() | httpx.TimeoutException():
            return "no response within `auth.jwt.fetch_timeout_seconds`"
        case orjson.JSONDecodeError():
            return "not JSON"
    return str(error) or type(error).__name__


def _read_file(path: str, max_bytes: int) -> bytes:
    with Path(path).expanduser().open("rb") as file:
        content = file.read(max_bytes + 1)
    if len(content) > max_bytes:
        raise ValueError("longer than `auth.jwt.keyset_bytes`")
    return content
