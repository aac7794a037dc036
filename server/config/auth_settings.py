"""Settings of authentication: the tables `auth`, `auth.jwt` for tokens of an identity provider, `auth.passwords` for
accounts, `auth.oidc` for single sign-on, and `tls`.

Lists are comma-separated texts, since flags and environment variables hold nothing else. A file may give those of
the type `TextList` as arrays too.
"""

from pathlib import Path
from typing import Annotated, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

ADMIN_KEY = "admin.key"
"""Name of the file in a data directory that holds the administrator's key."""
CLIENT_SECRET_VARIABLE = "MEMQL_OIDC_CLIENT_SECRET"
OPENID_PATH, OPENID_CALLBACK_PATH = "/session/oidc", "/session/oidc/callback"
INVITATION_FRAGMENT = "#invitation="
"""What precedes the token in the link of an invitation. Browsers send no fragment, so no log of a proxy has it."""
MAX_PASSWORD_CHARACTERS = 256
"""Maximum length of a password."""


def split_list(text: str) -> tuple[str, ...]:
    """Split a comma-separated setting."""
    return tuple(filter(None, (each.strip() for each in text.split(","))))


def _join_list(value: object) -> object:
    """Return an array of texts as a comma-separated one. Anything else is left to the validation of a text."""
    if isinstance(value, list) and all(isinstance(each, str) and "," not in each for each in value):
        return ",".join(value)
    return value


TextList = Annotated[str, BeforeValidator(_join_list)]


class Jwt(BaseModel):
    """Tokens of an identity provider. They are accepted only if `keys` is set, which requires an issuer, and
    `audience` or `clients`. All settings but these and `scopes` also apply to the ID tokens of `auth.oidc`."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    keys: str = ""
    """The provider's public keys as a JWK set: a file, or an https address. Empty: tokens are not accepted."""
    issuer: str = ""
    """Required value of the claim `iss`."""
    audience: TextList = ""
    """Accepted values of the claim `aud`, separated by commas, such as an application's and that of MCP. Tokens issued
    for other systems are rejected."""
    clients: TextList = ""
    """Clients whose tokens are accepted although they have no `aud`, as those of Cognito and Clerk: values of the claim
    `client_id`, or else of `azp`, separated by commas. A token with `aud` must always fit `audience`."""
    scopes: str = ""
    """Scopes that clients of MCP are told to request, if the provider chooses the audience by them, as Entra does. They
    are not checked."""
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
    """Claim with the role. Of an array, the role with the most rights applies."""
    role_names: str = ""
    """Roles by the values of their claim, such as authenticated=user,Memory.Admin=admin. Other values are ignored.
    Empty: only the values reader, contributor and user count, each as the role of that name."""
    default_role: str = ""
    """Role of tokens that name none, usually user. Empty: they are refused."""
    owners_claim: str = ""
    """Claim with the owners whose items the principal acts for, such as owners. Empty: it acts only for itself."""
    teams_claim: str = ""
    """Claim with the teams of the principal, such as groups. Empty: only a service names the members of teams."""
    team_names: str = ""
    """Teams by the exact values of their claim, such as /emea/support=support or a group's ID=sales. Other values are
    then ignored. Empty: the value is the name."""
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
    token_characters: int = Field(16_384, ge=256)
    """Maximum length of a token. One of Entra with its maximum of 200 groups has about 12,000 characters."""


class Passwords(BaseModel):
    """Accounts of people who sign in with a password. There are none until an administrator creates or invites them.
    Each process and each node of a cluster counts attempts and hashes by itself."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    enabled: bool = True
    """Accept passwords, invitations and refresh tokens. With false, sessions and access tokens last until they
    expire."""
    registration: Literal["off", "approval", "open"] = "off"
    """Whether anybody who reaches the server may create an account in the default tenant. With approval, it is disabled
    until an administrator enables it."""
    registration_role: Literal["reader", "contributor", "user", "member"] = "user"
    """Role of those who register. Every role reads the items of the organization."""
    registrations_per_hour: int = Field(10, ge=1)
    """Registrations allowed per peer and hour."""
    accounts: int = Field(10_000, ge=1)
    """Maximum number of accounts per tenant, including disabled ones."""
    min_characters: int = Field(12, ge=8, le=MAX_PASSWORD_CHARACTERS)
    """Minimum length of a new password. The maximum is 256."""
    attempts: int = Field(10, ge=1)
    """Wrong passwords allowed for one name within `attempt_minutes`, from all peers together. Above it, the right one
    is refused too. Wrong passwords also count towards `auth.failed_attempts`."""
    attempt_minutes: float = Field(5, gt=0, le=1_440)
    """Minutes after the first wrong password for a name at which its count starts again."""
    invitation_hours: float = Field(72, gt=0, le=8_760)
    """Hours for which the link of an invitation or of a password reset is valid."""
    access_token_minutes: float = Field(15, gt=0, le=1_440)
    """Minutes for which an access token from /auth/login or /auth/refresh is valid."""
    login_days: float = Field(30, gt=0, le=365)
    """Days after /auth/login at which a program must send the password again, however often it has refreshed."""
    refreshes_per_minute: int = Field(30, ge=1)
    """Refreshes allowed per login and minute, since each writes to the disk, and in a cluster to etcd."""
    concurrent_hashes: int = Field(2, ge=1, le=64)
    """Passwords that are hashed or verified at the same time. Each takes 64 MiB of memory."""
    waiting_hashes: int = Field(32, ge=0)
    """Passwords that may wait to be hashed or verified; further ones are refused at once, with status 503."""


class Oidc(BaseModel):
    """Single sign-on to the console by OpenID Connect. It is offered if `issuer` is set, which requires `client_id` and
    `auth.public_url`. The settings in `auth.jwt` say which claims of the ID token name tenant, principal and role."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    issuer: str = ""
    """The provider's https address, exactly as in the claim `iss`. Empty: there is no single sign-on."""
    client_id: str = ""
    """ID of the client at the provider. Its redirect URI is `auth.public_url` followed by /session/oidc/callback."""
    client_secret_file: Path | None = None
    """File with the secret of the client. Default: the variable MEMQL_OIDC_CLIENT_SECRET; without either, the client is
    a public one. The secret is no setting, because settings are copied and shown."""
    scopes: str = "openid,profile,email"
    """Scopes to request. Add those for which the provider puts the role and the tenant in the ID token or UserInfo."""
    label: str = Field("single sign-on", min_length=1, max_length=60)
    """Name of the provider on the sign-in page, after "Continue with"."""
    sign_in_seconds: int = Field(600, ge=1, le=3_600)
    """Time that somebody may take at the provider."""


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
    public_url: str = ""
    """Address at which people open the console, with `base_path`, such as https://memql.example.org. The links of
    invitations begin with it, and single sign-on returns to it."""
    failed_attempts: int = Field(30, ge=1)
    """Unknown keys, forged tokens, wrong passwords and failed single sign-ons allowed per peer and minute. Valid tokens
    and recently verified keys are still accepted above it, since many clients may share an address."""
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
    """Maximum number of sessions of one key or of one token's principal, and of logins of one account; above it the
    oldest ones end."""
    jwt: Jwt = Jwt()
    """Tokens of an identity provider."""
    passwords: Passwords = Passwords()
    """Accounts of people who sign in with a password."""
    oidc: Oidc = Oidc()
    """Single sign-on to the console by OpenID Connect."""


class Tls(BaseModel):
    """The certificate of the server. Without one it serves plain HTTP."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    certificate: Path | None = None
    """PEM file with the certificate and its intermediate certificates."""
    key: Path | None = None
    """PEM file with the private key of the certificate."""
