"""Map the claims of a verified token to an identity.

Providers agree on little more than `sub`: roles may be a text or an array, at the top or nested, with names of the
provider's own; a tenant may be an id that can't be the name of one, or be missing.
"""

import hashlib
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

import structlog
from cachetools import FIFOCache

from engine.model.principal import is_principal_name
from engine.tenant.tenant_source import check_tenant_name
from memql.catalog.access_rules import MAX_TEAM_CHARACTERS, is_team_name
from memql.errors import Problem, suggest_name
from server.auth.identity import LOCAL, MAX_OWNERS, ROLES, Identity, PrincipalKind, Role, make_principal
from server.config.auth_settings import Jwt, split_list

log = structlog.get_logger("memql")

MAX_EXPIRY = 253_402_214_400
"""The last day of the year 9999: later times cannot be represented."""
_ROLE_NAMES = tuple(role.value for role in ROLES)
_UNMAPPED_ROLES = {role.value: role.value for role in (Role.READER, Role.CONTRIBUTOR, Role.USER)}
"""The roles that a token can name without `role_names`. A provider's `member` or `admin` may be that of any customer's
own organization, so a role above a user's must be mapped."""
_READABLE_CHARACTERS, _DIGEST_CHARACTERS = 30, 32
"""The parts of a derived name. With the hyphen between them, it is as long as the name of a tenant may be."""
_REMEMBERED_WARNINGS = 1_000
"""Warnings about tokens that are not repeated. Each has a cause and a principal."""
_PATH_OR_ID = re.compile(r"/.+|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
"""How Keycloak and Entra name groups."""


class ClaimMapping:
    """The settings that say what claims mean. They must have no `find_mapping_problems`."""

    def __init__(self, settings: Jwt) -> None:
        self._settings = settings
        self._role_names = dict(_split_pairs(settings.role_names)) or _UNMAPPED_ROLES
        self._tenant_names = dict(_split_pairs(settings.tenant_names))
        self._team_names = dict(_split_pairs(settings.team_names))
        self._warnings: FIFOCache[tuple[str, str | None], None] = FIFOCache(_REMEMBERED_WARNINGS)

    def create_identity(self, claims: Mapping[str, Any]) -> Identity | str:
        """Return the identity with these claims, or the reason why they describe none."""
        settings = self._settings
        principal = find_claim(claims, settings.principal_claim)
        if principal is None:
            return f"this token lacks the claim `{settings.principal_claim}`"
        if not isinstance(principal, str) or not is_principal_name(principal):
            return f"this token names no principal (claim `{settings.principal_claim}`)"
        self._warn_of_overage(claims, principal)
        tenant = self._find_tenant(find_claim(claims, settings.tenant_claim))
        if tenant is None:
            remedy = "see `auth.jwt.default_tenant`, `tenant_names` and `derive_tenants`"
            return f"this token names no tenant (claim `{settings.tenant_claim}`); {remedy}"
        role = self._find_role(find_claim(claims, settings.role_claim))
        if role is None:
            remedy = "see `auth.jwt.default_role` and `role_names`"
            return f"this token names no role: {', '.join(self._role_names)} (claim `{settings.role_claim}`); {remedy}"
        owners = find_claim(claims, settings.owners_claim) if settings.owners_claim else None
        owners = [] if owners is None else owners
        if not isinstance(owners, list) or len(owners) > MAX_OWNERS or not all(map(is_principal_name, owners)):
            return f"this token does not list owners (claim `{settings.owners_claim}`)"
        if LOCAL.principal.id in (principal, *owners) and role is not Role.ADMIN:
            return "only an administrator's token may name `local`, the owner of the administrator's private items"
        teams = self._find_teams(claims, principal)
        if len(teams) > MAX_OWNERS:
            return f"this token lists more than {MAX_OWNERS:,} teams (claim `{settings.teams_claim}`)"
        if int(claims["exp"]) > MAX_EXPIRY:
            return "this token expires after the year 9999"
        kind = PrincipalKind.AGENT if find_claim(claims, settings.agent_claim) is True else PrincipalKind.USER
        expires_at = (int(claims["exp"]) + settings.leeway_seconds) * 1_000_000
        acting_principal = make_principal(principal, frozenset(owners), ROLES[role], role)
        acting_principal = replace(acting_principal, claimed_teams=teams)
        return Identity(acting_principal, ROLES[role], tenant, expires_at, f"token:{tenant}/{principal}", role, kind)

    def list_missing_claims(self, claims: Mapping[str, Any]) -> list[str]:
        """Return the paths of absent claims that are required, or that the operator has named or mapped."""
        settings, defaults = self._settings, Jwt()
        is_expected = (
            (settings.principal_claim, True),
            (settings.tenant_claim, settings.tenant_names or not settings.default_tenant),
            (settings.role_claim, settings.role_names or not settings.default_role),
            (settings.owners_claim, False),
            (settings.agent_claim, False),
            (settings.teams_claim, False),
        )
        default_paths = (defaults.tenant_claim, defaults.role_claim, defaults.agent_claim)
        paths = [path for path, is_needed in is_expected if is_needed or path not in default_paths]
        return [path for path in paths if path and find_claim(claims, path) is None]

    def _find_teams(self, claims: Mapping[str, Any], principal: str) -> frozenset[str]:
        """Return the teams that a token names. Some providers send one as a text.

        A value is never shortened, trimmed or compared loosely, since `/a/support` and `/b/support` are different
        groups. Skipping one is safe: a team only adds rights.
        """
        value = find_claim(claims, self._settings.teams_claim) if self._settings.teams_claim else None
        if value is None:
            return frozenset()
        values = value if isinstance(value, list) else [value]
        texts = [each for each in values if isinstance(each, str)]

        if self._team_names:
            teams = frozenset(self._team_names[text] for text in texts if text in self._team_names)
            if values and not teams:
                hint = "if it should have one, compare `auth.jwt.team_names` with the token"
                self._warn("no group of a token is a team", hint, principal)
            return teams

        names = [text for text in texts if is_team_name(text)]
        if len(names) < len(values):
            hint = "if one of them is meant as a team, give it a name in `auth.jwt.team_names`"
            self._warn("groups of a token skipped, since no team can have their names", hint, principal)
        if any(map(_PATH_OR_ID.fullmatch, names)):
            hint = "unless the teams have these names, map them in `auth.jwt.team_names`"
            self._warn("tokens name groups by paths or IDs", hint)
        return frozenset(names)

    def _warn_of_overage(self, claims: Mapping[str, Any], principal: str) -> None:
        """Entra replaces a long list of groups by a reference to its own API, which is not followed."""
        references = claims.get("_claim_names")
        omitted = set(references) if isinstance(references, Mapping) else set()
        if claims.get("hasgroups"):
            omitted.add("groups")

        if any(name not in claims for name in omitted & {self._settings.teams_claim, self._settings.role_claim}):
            hint = "let the provider send only the groups that are assigned to this application, or use its app roles"
            self._warn("the provider left the groups out of a token, so they give no team or role", hint, principal)

    def _warn(self, event: str, hint: str, principal: str | None = None) -> None:
        """Log a warning once, although tokens are renewed all the time."""
        if (event, principal) not in self._warnings:
            self._warnings[event, principal] = None
            log.warning(event, principal=principal, hint=hint)

    def _find_tenant(self, value: object) -> str | None:
        """Return the tenant for the value of its claim. Only a token without the claim gets the default: one with an
        unknown value belongs to some other organization."""
        if value is None:
            return self._settings.default_tenant or None
        if isinstance(value, list) and len(value) == 1:
            value = value[0]
        if type(value) not in (str, int) or not (text := str(value)):
            return None
        if text in self._tenant_names:
            return self._tenant_names[text]
        if self._settings.derive_tenants:
            return derive_tenant_name(text)
        return None if self._tenant_names or check_tenant_name(text) else text

    def _find_role(self, value: object) -> Role | None:
        """Return the role with the most rights among those that the value of its claim names, or else the default."""
        values = value if isinstance(value, list) else [value]
        names = {self._role_names.get(each) for each in values if isinstance(each, str)} - {None}
        return next((role for role in reversed(list(ROLES)) if role.value in names), None) or (
            Role(self._settings.default_role) if self._settings.default_role else None
        )


def find_claim(claims: object, path: str) -> object:
    """Return the claim with this name or path, such as `realm_access.roles`; None if there is none.

    Names may contain dots themselves, as `https://example.org/claims` does. The longest name that exists is taken.
    """
    if not isinstance(claims, Mapping):
        return None
    if path in claims:
        return claims[path]
    name = path
    while name := name.rpartition(".")[0]:
        if name in claims:
            return find_claim(claims[name], path[len(name) + 1 :])
    return None


def derive_tenant_name(id_: str) -> str:
    """Return a tenant's name for any id. The digest keeps ids apart that differ only in case or punctuation."""
    readable = re.sub(r"[^a-z0-9]+", "-", id_.lower())[:_READABLE_CHARACTERS].strip("-")
    digest = hashlib.sha256(id_.encode(errors="surrogatepass")).hexdigest()[:_DIGEST_CHARACTERS]
    return f"{readable}-{digest}" if readable else digest


def find_mapping_problems(settings: Jwt) -> Iterator[Problem]:
    """Yield the problems of the settings that name roles, tenants and teams."""
    if settings.team_names and not settings.teams_claim:
        message = "`auth.jwt.teams_claim` is required, since `auth.jwt.team_names` is set"
        yield Problem("SETTING_INVALID", message, "auth.jwt.teams_claim", "such as groups")

    for table, default, find_problem in (
        ("role_names", "default_role", _find_role_problem),
        ("tenant_names", "default_tenant", _find_tenant_problem),
        ("team_names", "", _find_team_problem),
    ):
        name = getattr(settings, default) if default else ""
        if name and (problem := find_problem(name, f"auth.jwt.{default}")):
            yield problem
        place, values = f"auth.jwt.{table}", set[str]()
        for value, name in _split_pairs(getattr(settings, table)):
            if not value:
                yield Problem("SETTING_INVALID", f"`{name}` is not a pair", place, "write VALUE_IN_THE_TOKEN=NAME")
            elif value in values:
                yield Problem("SETTING_INVALID", f"`{value}` is listed twice", place, "remove one of them")
            elif problem := find_problem(name, place):
                yield problem
            values.add(value)


def _find_role_problem(name: str, place: str) -> Problem | None:
    if name in _ROLE_NAMES:
        return None
    hint = suggest_name(name, _ROLE_NAMES) or f"the roles are {', '.join(_ROLE_NAMES)}"
    return Problem("SETTING_INVALID", f"`{name}` is not a role", place, hint)


def _find_tenant_problem(name: str, place: str) -> Problem | None:
    refusal = check_tenant_name(name)
    return Problem("SETTING_INVALID", refusal.problems[0].message, place, refusal.problems[0].hint) if refusal else None


def _find_team_problem(name: str, place: str) -> Problem | None:
    if is_team_name(name):
        return None
    hint = f"a team's name has 1 to {MAX_TEAM_CHARACTERS} printable characters"
    return Problem("SETTING_INVALID", f"{name!r} can't be the name of a team", place, hint)


def _split_pairs(text: str) -> list[tuple[str, str]]:
    """Split a setting such as `a=b,c=d`. The first part of a pair may contain `=`, as base64 does."""
    return [(value.strip(), name.strip()) for value, _, name in (each.rpartition("=") for each in split_list(text))]
