"""A real OpenID Connect provider on this machine: `oidc-provider` from npm, in a process of its own."""

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Self

import httpx

from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.waiting import MAX_SECONDS

PACKAGES = ROOT / "tests" / "harness" / "npm" / "openid_provider"
PEOPLE: Mapping[str, Mapping[str, object]] = {"ada": {"tenant": "default", "role": "admin"}}


class OpenIdProvider:
    """A provider with one client, which runs during a `with` block:

        with OpenIdProvider(f"{public_url}/session/oidc/callback") as provider:
            server = ServerProcess(data, **provider.write_settings(directory), **{"auth.public_url": public_url})

    `people` has the claims of each login name, which is also the claim `sub`. In a browser, fill in the field "Login"
    and press "Continue" or "Cancel". The issuer is on `localhost`, which is another site than 127.0.0.1 to a browser.
    With `is_public`, the client has no secret.
    """

    client_id = "memql-console"
    client_secret = "the client's secret: 100% + more"

    def __init__(
        self, *redirect_uris: str, people: Mapping[str, Mapping[str, object]] = PEOPLE, is_public: bool = False
    ) -> None:
        self.issuer = f"http://localhost:{find_free_ports(1)[0]}"
        self._is_public = is_public
        authentication = {"token_endpoint_auth_method": "none"} if is_public else {"client_secret": self.client_secret}
        client = {"client_id": self.client_id, "redirect_uris": redirect_uris, **authentication}
        self._configuration = json.dumps({"issuer": self.issuer, "client": client, "people": people})

    def __enter__(self) -> Self:
        command = [find_node(PACKAGES, "single sign-on is not tested"), "provider.mjs", self._configuration]
        self._process = subprocess.Popen(command, cwd=PACKAGES, stdout=subprocess.PIPE, text=True)
        if self._process.stdout.readline() != "listening\n":
            self.__exit__()
            raise RuntimeError("the OpenID provider did not start")
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait(MAX_SECONDS)
        self._process.stdout.close()

    def write_settings(self, directory: Path) -> dict[str, object]:
        """Write the client's secret to a file in the directory, and return the settings `auth.oidc` of a server."""
        settings: dict[str, object] = {"auth.oidc.issuer": self.issuer, "auth.oidc.client_id": self.client_id}
        if not self._is_public:
            settings["auth.oidc.client_secret_file"] = file = directory / "oidc.secret"
            file.write_text(f"{self.client_secret}\n")
        return settings

    def authorize(self, authorization_url: str | httpx.URL, login: str) -> httpx.URL:
        """Sign in without a browser, and return the address to which the provider would send it back."""
        with httpx.Client(base_url=self.issuer, timeout=MAX_SECONDS) as http:
            form = http.get(authorization_url).headers["location"]
            resumption = http.post(form, data={"login": login}).headers["location"]
            return httpx.URL(http.get(resumption).headers["location"])
