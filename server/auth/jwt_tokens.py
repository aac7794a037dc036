"""Verify JWTs of an identity provider, and map their claims to an identity.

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
    InvalidAudienceError,
    InvalidIssuerError,
    MissingRequiredClaimError,
    PyJWTError,
)

from engine.clock import Clock
from engine.tenant.tenant_source import check_tenant_name
from memql.errors import Refusal
from server.auth.identity import MAX_OWNERS, ROLES, Identity, PrincipalKind, Role, is_principal_name, make_principal
from server.auth.jwks import JwksCache
from server.config.auth_settings import Jwt, split_list

MAX_EXPIRY = 253_402_214_400
"""The last day of the year 9999: later times cannot be represented."""


class TokenVerifier:
    """Verifies tokens and caches the identities until the token expires or the keys change. Use it only on the event
    loop."""

    def __init__(self, settings: Jwt, clock: Clock, cache_size: int) -> None:
        self._settings = settings
        self._clock = clock
        self._keys = JwksCache(settings, clock)
        self._identities: FIFOCache[bytes, tuple[int, Identity]] = FIFOCache(cache_size)

    def get_cached(self, token: str) -> Identity | None:
        """Return the cached identity of a token that is still valid."""
        version, identity = self._identities.get(_digest(token), (0, None))
        if identity is None or version != self._keys.version or not self._keys.is_fresh():
            return None
        if self._is_expired(identity):
            return None
        return identity

    async def verify(self, token: str) -> Identity | Refusal | str:
        """Verify a token and return its identity.

        Returns a refusal if verification is impossible now, and a text with the reason if the token is invalid.
        """
        if len(token) > self._settings.token_characters:
            return "this token is longer than `auth.jwt.token_characters` allows"
        try:
            key_id = jwt.get_unverified_header(token).get("kid")
        except (PyJWTError, RecursionError):  # deeply nested brackets are parsed before anything is verified
            return "this is neither a key of this server nor a token"
        if not isinstance(key_id, str):
            return "this token does not name the key it was signed with (`kid`)"
        key = await self._keys.get_key(key_id)
        if isinstance(key, Refusal):
            return key
        if key is None:
            return "this token was signed with a key that the provider does not list"
        settings = self._settings
        try:
            claims = jwt.decode(
                token, key, algorithms=list(split_list(settings.algorithms)), issuer=settings.issuer,
                audience=settings.audience, leeway=settings.leeway_seconds,
                options={"require": ["exp", "iss", "aud", settings.principal_claim]},
            )  # fmt: skip
        except PyJWTError as error:
            return _failure_reason(error)
        identity = self._identity_from_claims(claims)
        if isinstance(identity, Identity):
            self._identities[_digest(token)] = self._keys.version, identity
        return identity

    def _is_expired(self, identity: Identity) -> bool:
        return identity.expires_at is not None and identity.expires_at <= self._clock.now()

    def _identity_from_claims(self, claims: Mapping[str, Any]) -> Identity | str:
        settings = self._settings
        tenant, principal, role = (
            claims.get(name) for name in (settings.tenant_claim, settings.principal_claim, settings.role_claim)
        )
        if not isinstance(tenant, str) or check_tenant_name(tenant):
            return f"this token names no tenant (claim `{settings.tenant_claim}`)"
        if not isinstance(principal, str) or not is_principal_name(principal):
            return f"this token names no principal (claim `{settings.principal_claim}`)"
        if not isinstance(role, str) or role not in {each.value for each in Role}:
            return f"this token names no role: {', '.join(each.value for each in Role)} (claim `{settings.role_claim}`)"
        owners = claims.get(settings.owners_claim, [])
        if not isinstance(owners, list) or len(owners) > MAX_OWNERS or not all(map(is_principal_name, owners)):
            return f"this token does not list owners (claim `{settings.owners_claim}`)"
        kind = PrincipalKind.AGENT if claims.get(settings.agent_claim) is True else PrincipalKind.USER
        if int(claims["exp"]) > MAX_EXPIRY:
            return "this token expires after the year 9999"
        expires = (int(claims["exp"]) + settings.leeway_seconds) * 1_000_000
        scopes = ROLES[Role(role)]
        acting_principal = make_principal(principal, frozenset(owners), scopes, Role(role))
        return Identity(acting_principal, scopes, tenant, expires, f"token:{tenant}/{principal}", Role(role), kind)


def _failure_reason(error: PyJWTError) -> str:
    match error:
        case ExpiredSignatureError():
            return "this token has expired"
        case ImmatureSignatureError():
            return "this token is not valid yet"
        case InvalidAudienceError():
            return "this token was issued for another audience"
        case InvalidIssuerError():
            return "this token is from another issuer"
        case MissingRequiredClaimError():
            return f"this token lacks the claim `{error.claim}`"
    return "this token has no valid signature"


def _digest(token: str) -> bytes:
    return hashlib.sha256(token.encode(errors="replace")).digest()
