"""Recognize settings that admit anybody who creates an account at a public identity provider."""

from collections.abc import Iterator

from memql.errors import Problem
from server.auth.identity import Identity
from server.auth.token_claims import ClaimMapping, find_mapping_problems
from server.config.auth_settings import Auth, Jwt

_PERSONAL_MICROSOFT_TENANT = "9188040d-6c67-4c5b-b112-36a304b66dad"
_PUBLIC_ISSUERS = {
    "accounts.google.com": "Google",
    "appleid.apple.com": "Apple",
    f"login.microsoftonline.com/{_PERSONAL_MICROSOFT_TENANT}": "Microsoft",
    "login.live.com": "Microsoft",
    "www.facebook.com": "Facebook",
    "www.linkedin.com": "LinkedIn",
    "gitlab.com": "GitLab",
    "token.actions.githubusercontent.com": "GitHub",
    "codeberg.org": "Codeberg",
    "huggingface.co": "Hugging Face",
    "slack.com": "Slack",
    "discord.com": "Discord",
    "id.twitch.tv": "Twitch",
    "api.login.yahoo.com": "Yahoo",
    "login.salesforce.com": "Salesforce",
    "orcid.org": "ORCID",
}
"""Providers with one issuer for all their customers, by the start of its address."""
_REMEDY = (
    "unless that is intended, or the provider restricts the client, list your organization in `auth.jwt.tenant_names` "
    '(for Google with tenant_claim = "hd"), and remove `default_tenant` and `derive_tenants`'
)


def find_open_sign_ins(settings: Auth) -> Iterator[Problem]:
    """Yield a warning for each issuer at which a stranger would get an accepted token."""
    jwt = settings.jwt
    if any(find_mapping_problems(jwt)):
        return
    for place, issuer, audience in (
        ("auth.oidc.issuer", settings.oidc.issuer, settings.oidc.client_id),
        ("auth.jwt.issuer", jwt.issuer if jwt.keys else "", jwt.audience),
    ):
        address = f"{issuer.lower().removeprefix('https://')}/"
        provider = next((name for start, name in _PUBLIC_ISSUERS.items() if address.startswith(f"{start}/")), None)
        if provider and (access := _describe_access_of_stranger(jwt, issuer, audience)):
            yield Problem("OPEN_SIGN_IN", f"anybody with an account at {provider} {access}", place, _REMEDY)


def _describe_access_of_stranger(settings: Jwt, issuer: str, audience: str) -> str | None:
    mapping = ClaimMapping(settings)
    claims = {"iss": issuer, "aud": audience, "azp": audience, "exp": 0, settings.principal_claim: "stranger"}
    if _PERSONAL_MICROSOFT_TENANT in issuer:
        claims["tid"] = _PERSONAL_MICROSOFT_TENANT
    identity = mapping.create_identity(claims)
    if isinstance(identity, Identity) and settings.tenant_claim != settings.principal_claim:
        return f"can sign in, and read the organization's items in the tenant `{identity.tenant}`"
    if isinstance(mapping.create_identity({settings.tenant_claim: "elsewhere", **claims}), Identity):
        return f"can sign in, to the tenant that their claim `{settings.tenant_claim}` names"
    return None
