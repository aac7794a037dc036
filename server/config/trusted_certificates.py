"""The certificate authorities that the server and the commands trust in their requests."""

import os
import ssl

import httpx


def create_tls_context() -> ssl.SSLContext:
    """Trust the authorities in SSL_CERT_FILE or SSL_CERT_DIR, or else those of the system and of certifi.

    By itself httpx trusts only certifi's, which lack a company's own. Some systems have none that OpenSSL finds.
    """
    file, directory = os.environ.get("SSL_CERT_FILE") or None, os.environ.get("SSL_CERT_DIR") or None
    if file or directory:
        try:
            return ssl.create_default_context(cafile=file, capath=directory)
        except OSError:
            raise httpx.ConnectError(f"SSL_CERT_FILE names {file}, which has no readable certificate") from None
    context = httpx.create_ssl_context(trust_env=False)
    context.load_default_certs()
    return context


def create_system_tls_context() -> ssl.SSLContext:
    """Like `create_tls_context`, but read the variables as OpenSSL does: SSL_CERT_FILE leaves the system's directory
    trusted. Naming the authority of one receiver of webhooks must not shut out the others."""
    has_variable = os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")
    return ssl.create_default_context() if has_variable else create_tls_context()
