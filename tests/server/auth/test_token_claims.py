"""What the claims of a token mean, in the shapes that common identity providers give them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from structlog.testing import capture_logs

from engine.tenant.tenant_source import check_tenant_name
from server.auth.startup import startup_problems
from server.auth.token_claims import ClaimMapping, derive_tenant_name, find_mapping_problems
from server.config.auth_settings import Auth, Jwt
from server.config.settings import Settings

GUID = "aaaabbbb-0000-cccc-1111-dddd2222eeee"
ENTRA = {"tenant_claim": "tid", "role_claim": "roles", "role_names": "Memory.Read=reader,Memory.Curate=curator"}
KEYCLOAK = {"role_claim": "realm_access.roles", "default_tenant": "shop"}
SUPABASE = {"role_names": "authenticated=user", "default_tenant": "shop"}
ORGANIZATIONS = {"tenant_claim": "org_id", "default_role": "user"}


def test_claim_of_owners_counts_only_if_a_setting_names_it():
    claims = {"sub": "ada", "exp": 2_000_000_000, "tenant": "shop", "role": "user", "owners": ["ben"]}
    identities = (ClaimMapping(settings).create_identity(claims) for settings in (Jwt(), Jwt(owners_claim="owners")))
    assert [identity.principal.owners for identity in identities] == [set(), {"ben"}]


def describe_caller(settings, claims) -> str:
    identity = ClaimMapping(Jwt(**settings)).create_identity({"sub": "ada", "exp": 2_000_000_000, **claims})
    return identity if isinstance(identity, str) else f"{identity.role.value} of {identity.tenant}"


@pytest.mark.parametrize(
    ("settings", "claims", "caller"),
    [
        (ENTRA, {"tid": GUID, "roles": ["Memory.Curate", "Memory.Read"]}, f"curator of {GUID}"),
        (ENTRA | {"default_role": "user"}, {"tid": GUID}, f"user of {GUID}"),
        (ENTRA | {"default_role": "user"}, {"tid": GUID, "roles": ["Memory.Read"]}, f"reader of {GUID}"),
        (ENTRA | {"default_role": "user"}, {"tid": GUID, "roles": ["admin"]}, f"user of {GUID}"),
        (KEYCLOAK, {"realm_access": {"roles": ["offline_access", "member", "reader"]}}, "reader of shop"),
        (KEYCLOAK | {"role_names": "member=member"}, {"realm_access": {"roles": ["member"]}}, "member of shop"),
        *((ORGANIZATIONS, {"org_id": "acme", "role": role}, "user of acme")
          for role in ("admin", "curator", "service", "member")),
        (KEYCLOAK, {"realm_access": {"roles": ["user"]}, "tenant": ["acme"]}, "user of acme"),
        (KEYCLOAK | {"role_claim": "resource_access.app.example.roles"},
         {"resource_access": {"app.example": {"roles": ["reader"]}, "app": {"roles": ["admin"]}}}, "reader of shop"),
        (SUPABASE, {"role": "authenticated"}, "user of shop"),
        (SUPABASE | {"tenant_claim": "app_metadata.team"}, {"role": "authenticated", "app_metadata": {"team": 42}},
         "user of 42"),
        (ORGANIZATIONS | {"tenant_names": "org_2aBcD=acme, b3Jn==globex"}, {"org_id": "org_2aBcD"}, "user of acme"),
        (ORGANIZATIONS | {"tenant_names": "org_2aBcD=acme, b3Jn==globex"}, {"org_id": "b3Jn="}, "user of globex"),
        (ORGANIZATIONS | {"derive_tenants": True}, {"org_id": "org_2aBcD"},
         "user of org-2abcd-ce3eb411f9c4230f37cbe4570f570681"),
        ({"role_claim": "https://app.example/claims.role", "role_names": "service=service"},
         {"tenant": "acme", "https://app.example/claims": {"role": "service"}}, "service of acme"),
    ],
)  # fmt: skip
def test_claims_of_providers_are_understood(settings, claims, caller) -> None:
    assert describe_caller(settings, claims) == caller


@pytest.mark.parametrize(
    ("settings", "claims", "reason"),
    [
        (SUPABASE, {"role": "anon"}, "names no role: authenticated (claim `role`); see `auth.jwt.default_role`"),
        (SUPABASE, {"role": "admin"}, "names no role"),
        (SUPABASE, {"role": "authenticated", "sub": "local"}, "only an administrator's token"),
        (KEYCLOAK, {"realm_access": ["admin"]}, "names no role"),
        (KEYCLOAK, {"realm_access": {"roles": [["admin"]]}}, "names no role"),
        (ORGANIZATIONS, {"org_id": "org_2aBcD"}, "`tenant_names` and `derive_tenants`"),
        (ORGANIZATIONS | {"tenant_names": "org_2aBcD=acme"}, {"org_id": "acme"}, "names no tenant"),
        *((ORGANIZATIONS | {"default_tenant": "shop"}, {"org_id": value}, "names no tenant")
          for value in ("org_2aBcD", "", [], ["acme", "globex"], True, {"id": "acme"})),
    ],
)  # fmt: skip
def test_unknown_values_give_no_access(settings, claims, reason) -> None:
    """In particular, a token of an unknown organization does not get the default tenant."""
    assert reason in describe_caller(settings, claims)


@given(st.text(min_size=1))
@pytest.mark.slow
def test_derived_names_are_valid_and_keep_ids_apart(id_) -> None:
    """Also ids that differ only in case or punctuation, and an id that is the derived name of another."""
    ids = {id_, id_.swapcase(), f"{id_}_", derive_tenant_name(id_)}
    names = {derive_tenant_name(each) for each in ids}
    assert len(names) == len(ids)
    assert not any(map(check_tenant_name, names))


@pytest.mark.parametrize(
    ("name", "value", "text"),
    [
        ("default_role", "usr", "`usr` is not a role"),
        ("default_tenant", "My Shop", "cannot be a tenant's name"),
        ("role_names", "authenticated", "`authenticated` is not a pair"),
        ("role_names", "a=user,a=admin", "`a` is listed twice"),
        ("role_names", "a=owner", "`owner` is not a role"),
        ("tenant_names", "org_1=Acme", "cannot be a tenant's name"),
    ],
)
def test_invalid_names_prevent_the_start(name, value, text) -> None:
    jwt = Jwt(keys="keys.json", issuer="https://id.example", audience="memql", **{name: value})
    (problem,) = startup_problems(Settings(auth=Auth(jwt=jwt)))
    assert (problem.code, problem.place) == ("SETTING_INVALID", f"auth.jwt.{name}")
    assert text in problem.message
    assert problem.hint


@pytest.mark.parametrize(
    ("claim", "value", "teams"),
    [
        ("groups", ["hr", "/sales"], {"hr", "/sales"}),
        ("groups", "hr", {"hr"}),
        ("groups", None, set()),
        ("", ["hr"], set()),
    ],
)
def test_teams_come_only_from_the_claim_that_the_operator_names(claim, value, teams) -> None:
    mapping = ClaimMapping(Jwt(teams_claim=claim, default_role="user", default_tenant="shop"))
    identity = mapping.create_identity({"sub": "ada", "exp": 2_000_000_000, "groups": value, "teams": ["board"]})
    assert identity.principal.claimed_teams == teams


GROUP_ID = "0b9c7a52-3f1e-4d68-9a41-5c2e8f7d6b30"


def find_teams(team_names: str = "", **claims: object) -> tuple[frozenset[str], list[str]]:
    """Return the teams of a token, and what is logged when it is renewed once."""
    settings = Jwt(teams_claim="groups", default_role="user", default_tenant="shop")
    mapping = ClaimMapping(settings.model_copy(update={"team_names": team_names}))
    with capture_logs() as logs:
        identities = [mapping.create_identity({"sub": "ada", "exp": expiry, **claims}) for expiry in (1, 2)]
    return identities[1].principal.claimed_teams, [line["event"] for line in logs]


@pytest.mark.parametrize(
    ("groups", "teams"),
    [
        (["/a/support", "/b/support"], {"support"}),
        ([GROUP_ID, "Night\xa0shift", {"id": 1}], {"sales", "night"}),
        ([f"other-{number}" for number in range(2_000)] + ["/a/support"], {"support"}),
        (["/b/support", "support", "/support", "/a", "/a/support/interns", "/A/Support", "/a/support "], set()),
    ],
)
def test_only_an_exact_value_gives_its_team(groups, teams) -> None:
    team_names = f"/a/support=support, {GROUP_ID}=sales, Night\xa0shift=night"
    assert find_teams(team_names, groups=groups) == (teams, [] if teams else ["no group of a token is a team"])


@pytest.mark.parametrize(
    ("claims", "teams", "words"),
    [
        ({"groups": ["hr", "Night\xa0shift", " board", "", 7]}, {"hr"}, "skipped"),
        ({"groups": ["/support"]}, {"/support"}, "paths or IDs"),
        ({"groups": [GROUP_ID]}, {GROUP_ID}, "paths or IDs"),
        ({"_claim_names": {"groups": "src1"}}, set(), "left the groups out"),
        ({"hasgroups": True}, set(), "left the groups out"),
    ],
)
def test_groups_that_may_not_work_are_logged_once(claims, teams, words) -> None:
    actual_teams, (event,) = find_teams(**claims)
    assert actual_teams == teams
    assert words in event


@pytest.mark.parametrize(
    ("teams_claim", "team_names", "words"),
    [
        ("groups", "support", "not a pair"),
        ("groups", "/a=x,/a=y", "twice"),
        ("groups", "/a=", "can't be the name"),
        ("", "/a=x", "is required"),
    ],
)
def test_unusable_team_names_are_refused(teams_claim, team_names, words) -> None:
    (problem,) = find_mapping_problems(Jwt(teams_claim=teams_claim, team_names=team_names))
    assert words in problem.message
