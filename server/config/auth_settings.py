"""Settings of authentication: the tables `auth`, `auth.jwt` for tokens of an identity provider, and `tls`.

Lists are comma-separated texts, since flags and environment variables hold nothing else.
"""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

ADMIN_KEY = "admin.key"
"""Name of the file in a data directory that holds the administrator's key."""


def split_list(text: str) -> tuple[str, ...]:
    """Split a comma-separated setting."""
    return tuple(filter(None, (each.strip() for each in text.split(","))))


class Jwt(BaseModel):
    """Tokens of an identity provider. They are accepted only if `keys` is set, which requires an issuer and an
    audience."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    keys: str = ""
    """The provider's public keys as a JWK set: a file, or an https address. Empty: tokens are not accepted."""
    issuer: str = ""
    """Required value of the claim `iss`."""
    audience: str = ""
    """Required value, or member, of the claim `aud`. Tokens issued for other systems are rejected."""
    algorithms: str = "EdDSA,ES256,ES384,RS256,PS256"
    """Accepted signature algorithms. Only asymmetric ones are allowed, so that verifying keys cannot sign tokens."""
    leeway_seconds: int = Field(30, ge=0, le=300)
    """Allowed difference between the clocks of the provider and of this machine."""
    tenant_claim: str = Field("tenant", min_length=1)
    """Claim with the tenant. This and the other claims may be paths, such as organization.id."""
    tenant_names: str = ""
    """Tenants by the values of their claim, such as org_2aBcD=acme,org_9xYz=globex. Tokens with other values are then
    refused, unless `derive_tenants` is set. Empty: the value is the name."""
    derive_tenants: bool = False
    """Derive the name of a tenant from the value of its claim and a digest of it, for providers whose ids can't be
    names. Use it with `create_tenants`."""
    default_tenant: str = ""
    """Tenant of tokens without that claim. Empty: they are refused."""
    principal_claim: str = Field("sub", min_length=1)
    """Claim with the principal."""
    role_claim: str = Field("role", min_length=1)
    """Claim with the role: reader, contributor, user, member, service, curator or admin. Of an array, the last one in
    this order applies."""
    role_names: str = ""
    """Roles by the values of their claim, such as authenticated=user,Memory.Admin=admin. Other values are then ignored,
    also `admin`. Empty: the value is the name."""
    default_role: str = ""
    """Role of tokens that name none, usually user. Empty: they are refused."""
    owners_claim: str = Field("owners", min_length=1)
    """Claim with the owners whose items the principal acts for. Without it the principal acts only for itself."""
    agent_claim: str = Field("agent", min_length=1)
    """Claim that is true if the principal is an agent. Without it the principal is a user."""
    fetch_floor_seconds: int = Field(10, ge=1)
    """Minimum time between two fetches of the keys, so that tokens with invented key ids cannot cause repeated
    requests."""
    fresh_seconds: int = Field(3_600, ge=1)
    """Time after which cached keys are fetched again, so that a withdrawn key becomes invalid."""
    fetch_timeout_seconds: float = Field(5, gt=0)
    """Timeout of a fetch of the keys. Requests that wait for it then fail."""
    keyset_bytes: int = Field(262_144, ge=1_024)
    """Maximum size of the JWK set. A hundred keys take a tenth of the default."""
    token_characters: int = Field(8_192, ge=256)
    """Maximum length of a token."""


class Auth(BaseModel):
    """Authentication of callers."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    local: bool = True
    """Callers from this machine are administrators and need no key, as long as the server listens to this machine only.
    Unless you set it to true yourself, any setting for a network, a proxy or tokens turns it off. Never do that behind
    a proxy, which forwards requests of others from this machine."""
    trusted_proxies: str = ""
    """Addresses or networks of the proxies in front of this server, such as 127.0.0.1,10.0.0.0/8. Their header
    X-Forwarded-For names the client whose failed logins are counted. Empty: the header is ignored."""
    plain_http: bool = False
    """Allow connections from other machines without TLS. Use it only behind a proxy that terminates TLS, since every
    request carries a key."""
    origins: str = ""
    """Origins whose pages may send requests from a browser, with a key, besides this server's own. Separate them by
    commas, such as https://console.example."""
    metrics_token_file: Path | None = None
    """File with a token of at least 32 characters that can read /metrics and nothing else, for Prometheus. Without it,
    only administrators of the whole server can."""
    failed_attempts: int = Field(30, ge=1)
    """Unknown keys and forged tokens allowed per peer and minute. Valid tokens and recently verified keys are still
    accepted above it, since many clients may share an address."""
    requests_per_minute: int = Field(12_000, ge=1)
    """Requests allowed per minute for one key, or for the principal of a token, so that a runaway client does not take
    the server from the others. All operations of a WebSocket count as one request."""
    peers: int = Field(10_000, ge=1)
    """Number of peers and keys with a counter; above it the oldest counters are dropped."""
    cached: int = Field(4_096, ge=1)
    """Number of verified keys and tokens kept in memory; each takes a kilobyte."""
    keys: int = Field(1_000, ge=1)
    """Maximum number of valid keys per tenant. Revoked and expired keys do not count."""
    session_hours: float = Field(12, gt=0, le=8_760)
    """Hours after which someone who signed in from a browser must do it again."""
    sessions: int = Field(100, ge=1)
    """Maximum number of sessions of one key, or of one token's principal; above it the oldest ones end."""
    jwt: Jwt = Jwt()
    """Tokens of an identity provider."""


class Tls(BaseModel):
    """The certificate of the server. Without one it serves plain HTTP."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    certificate: Path | None = None
    """PEM file with the certificate and its intermediate certificates."""
    key: Path | None = None
    """PEM file with the private key of the certificate."""
