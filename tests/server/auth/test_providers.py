"""Identity providers outside: how clients find them, whom they admit, and which of their certificates count."""

import json
import ssl
import subprocess
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from mcp.client.auth.utils import (
    build_protected_resource_metadata_discovery_urls,
    extract_resource_metadata_from_www_auth,
)
from mcp.shared.auth import ProtectedResourceMetadata

from engine.runtime.clock import SystemClock
from memql.errors import Refusal
from server.auth.jwks import JwksCache
from server.config.auth_settings import Auth, Jwt, Oidc
from server.config.settings import Settings
from server.diagnosis.network import check_access
from tests.harness.repository import ROOT
from tests.harness.servers.certificates import certificate

__all__ = ["certificate"]


GOOGLE = "https://accounts.google.com"
PERSONAL = "9188040d-6c67-4c5b-b112-36a304b66dad"
DEFAULTS = {"default_tenant": "default", "default_role": "user"}
DOMAIN = {"tenant_claim": "hd", "tenant_names": "example.org=default", "default_role": "user"}


@pytest.mark.parametrize(("base_path", "public_url"), [("", ""), ("/memory", "https://localhost/memory")])
async def test_client_of_mcp_finds_the_authorization_server(open_server, base_path, public_url):
    jwt = Jwt(keys="keys.json", issuer="https://login.example.org/acme", audience="memql", scopes="memory")
    url = f"{public_url or 'http://localhost'}/mcp"
    async with open_server(auth=Auth(jwt=jwt, public_url=public_url), base_path=base_path) as caller:
        pointer = extract_resource_metadata_from_www_auth(await caller.http.post(f"{base_path}/mcp", json={}))
        assert pointer
        addresses = build_protected_resource_metadata_discovery_urls(pointer, url)
        documents = [ProtectedResourceMetadata(**(await caller.http.get(each)).json()) for each in addresses]
    assert str(documents[0].resource) == url
    for document in documents:
        assert url.startswith(str(document.resource))
        assert ([*map(str, document.authorization_servers)], document.scopes_supported) == ([jwt.issuer], ["memory"])


async def test_server_without_tokens_names_no_authorization_server(open_server):
    async with open_server(auth=Auth(local=False)) as caller:
        assert (await caller.http.post("/mcp", json={})).headers["www-authenticate"] == "Bearer"
        assert (await caller.http.get("/.well-known/oauth-protected-resource")).status_code == 404


@pytest.mark.parametrize(
    ("issuer", "claims", "is_open"),
    [
        (GOOGLE, DEFAULTS, True),
        (GOOGLE, DOMAIN | DEFAULTS, True),
        (GOOGLE, DOMAIN | {"derive_tenants": True}, True),
        (GOOGLE, DOMAIN, False),
        (GOOGLE, {"default_tenant": "default", "role_claim": "email", "role_names": "a@example.org=admin"}, False),
        (GOOGLE, DEFAULTS | {"default_role": "no role"}, False),
        ("https://gitlab.com/", {"default_tenant": "default", "role_claim": "aud", "role_names": "memql=user"}, True),
        (f"https://login.microsoftonline.com/{PERSONAL}/v2.0", DEFAULTS, True),
        ("https://login.microsoftonline.com/our-directory/v2.0", DEFAULTS, False),
        ("https://gitlab.company.example", DEFAULTS, False),
    ],
)
def test_doctor_warns_if_strangers_can_sign_in(issuer, claims, is_open):
    for auth in (
        Auth(oidc=Oidc(issuer=issuer, client_id="memql"), jwt=Jwt(**claims)),
        Auth(jwt=Jwt(keys="keys.json", issuer=issuer, audience="memql", **claims)),
    ):
        findings = [each.status for each in check_access(Settings(auth=auth)) if "anybody" in each.message]
        assert findings == ["warning"] * is_open


@pytest.mark.slow
def test_start_warns_if_strangers_can_sign_in(tmp_path):
    jwt = {"keys": str(tmp_path / "keys.json"), "issuer": GOOGLE, "audience": "memql", **DEFAULTS}
    options = [f"--set=auth.jwt.{name}={value}" for name, value in jwt.items()]
    command = [sys.executable, "-m", "server.cli", "serve", "--port=0", f"--data={tmp_path}", "--until-unused=1"]
    result = subprocess.run(
        [*command, "--set=embedder=none", *options], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert "warning: anybody with an account at Google can sign in" in result.stdout, result.stderr


@pytest.mark.parametrize("place", ["system", "variable", "nowhere"])
async def test_authority_of_a_company_is_trusted(certificate, tmp_path, monkeypatch, place):
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    if place == "variable":
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate[0]))
    if place == "system":  # A test must not change the real store.
        monkeypatch.setattr(
            ssl.SSLContext, "set_default_verify_paths", lambda self: self.load_verify_locations(certificate[0])
        )
    (tmp_path / "keys").write_text(json.dumps({"keys": []}))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*certificate)
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        key = await JwksCache(Jwt(keys=f"https://localhost:{server.server_port}/keys"), SystemClock(), "").get_key("a")
        server.shutdown()
    assert isinstance(key, Refusal) == (place == "nowhere")
