"""Load the certificate authorities once. Each HTTP client, also that of one `httpx.get`, takes 0.1 s for them."""

import importlib
import os
import ssl
from functools import cache
from types import ModuleType


def share_default_context(library: ModuleType) -> None:
    """Give all clients of httpx or httpx2 one context while they have no options of TLS and the same variables."""

    @cache
    def load_authorities(variables: tuple[str | None, ...], *, trust_env: bool) -> ssl.SSLContext:
        return library.create_ssl_context(trust_env=trust_env)

    def create_context(*, verify: ssl.SSLContext | bool, cert: str | None, trust_env: bool) -> ssl.SSLContext:
        if verify is not True or cert:
            return library.create_ssl_context(verify, cert, trust_env)
        variables = (os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR"))
        return load_authorities(variables, trust_env=trust_env)

    importlib.import_module(f"{library.__name__}._transports.default").create_ssl_context = create_context
