"""Verify JWTs of an identity provider.

The algorithm comes from the key and the allow-list; the token's own `alg` only has to match. This excludes both `none`
and a public key used as a shared secret.
"""

import hashlib
from collections.abc import Mapping
from typing import Any

import jwt
from cachetools import FIFOCache
from jwt.exceptions import (
    ExpiredSignatureError,
    ImmatureSignatureError,
    InvalidIssuerError,
    MissingRequiredClaimError,
    PyJWTError,
)

from engine.runtime.clock import Clock
from memql.errors import Refusal
from server.auth.attempt_limiter import InvalidCredentials
from server.auth.identity import Identity
from server.auth.jwks import JwksCache
from server.auth.token_claims import ClaimMapping
from server.config.auth_settings import Jwt, split_list


class TokenVerifier:
    """Verifies tokens and caches the identities until the token expires or its key is withdrawn. Use it only on the
    event loop."""

    def __init__(self, settings: Jwt, clock: Clock, cache_size: int, *, setting: str = "auth.jwt.keys") -> None:
        self._settings = settings
        self._clock = clock
        self._keys = JwksCache(settings, clock, setting)
        self._claims = ClaimMapping(settings)
        # The whole text counts too, since a single audience may contain a comma.
        self._audiences = frozenset({*split_list(settings.audience), settings.audience} - {""})
        self._clients = frozenset(split_list(settings.clients))
        self._identities: FIFOCache[bytes, tuple[jwt.PyJWK, Identity]] = FIFOCache(cache_size)

    def get_cached(self, token: str) -> Identity | None:
        """Return the cached identity of a token that is still valid."""
        if (entry := self._identities.get(_digest(token))) is None:
            return None
        key, identity = entry
        return identity if self._keys.is_current(key) and not self._is_expired(identity) else None

    async def verify(self, token: str) -> Identity | Refusal | InvalidCredentials:
        """Verify a token and return its identity. Returns a refusal if verification is impossible now."""
        decoded = await self.decode(token)
        if not isinstance(decoded, tuple):
            return decoded
        key, claims = decoded
        identity = self._claims.create_identity(claims)
        if isinstance(identity, str):
            return InvalidCredentials(identity, is_genuine=True)
        self._identities[_digest(token)] = key, identity
        return identity

    async def decode(self, token: str) -> tuple[jwt.PyJWK, dict[str, Any]] | Refusal | InvalidCredentials:
        """Verify the signature, issuer, audience and times of a token. Return the key that signed it and its claims."""
        settings = self._settings
        if len(token) > settings.token_characters:
            return InvalidCredentials("this token is longer than `auth.jwt.token_characters` allows")
        try:
            key_id = jwt.get_unverified_header(token).get("kid")
        except PyJWTError, RecursionError:  # deeply nested brackets are parsed before anything is verified
            return InvalidCredentials("this is neither a key of this server nor a token")
        if not isinstance(key_id, str):
            return InvalidCredentials("this token does not name the key it was signed with (`kid`)")
        key = await self._keys.get_key(key_id)
        if isinstance(key, Refusal):
            return key
        if key is None:
            return InvalidCredentials("this token was signed with a key that the provider does not list")
        try:
            claims = jwt.decode(
                token, key, algorithms=list(split_list(settings.algorithms)), issuer=settings.issuer,
                leeway=settings.leeway_seconds, options={"require": ["exp", "iss"], "verify_aud": False},
            )  # fmt: skip
        except PyJWTError as error:
            reason = _describe_claim_error(error)
            return InvalidCredentials(reason or "this token has no valid signature", is_genuine=reason is not None)

        if reason := self._check_recipient(claims):
            return InvalidCredentials(reason, is_genuine=True)
        return key, claims

    def _check_recipient(self, claims: Mapping[str, Any]) -> str | None:
        """Return why a token is not meant for this server, or None. The client counts only if there is no audience:
        one client may get tokens for several systems."""
        audience = claims.get("aud")
        if audience not in (None, []):
            audiences = audience if isinstance(audience, list) else [audience]
            is_valid = all(isinstance(each, str) for each in audiences)
            if is_valid and not self._audiences.isdisjoint(audiences):
                return None
            return "this token was issued for another audience"

        client = claims.get("client_id", claims.get("azp"))
        if isinstance(client, str) and client in self._clients:
            return None
        return "this token lacks the claim `aud`, and its `client_id` or `azp` is not in `auth.jwt.clients`"

    def _is_expired(self, identity: Identity) -> bool:
        return identity.expires_at is not None and identity.expires_at <= self._clock.now()


def _describe_claim_error(error: PyJWTError) -> str | None:
    """Return what is wrong with the claims, which the library checks after the signature; None for other errors."""
    match error:
        case ExpiredSignatureError():
            return "this token has expired"
        case ImmatureSignatureError():
            return "this token is not valid yet"
        case InvalidIssuerError():
            return "this token is from another issuer"
        case MissingRequiredClaimError():
            return f"this token lacks the claim `{error.claim}`"
    return None


def _digest(token: str) -> bytes:
    return hashlib.sha256(token.encode(errors="replace")).digest()
