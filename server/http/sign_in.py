"""Assemble the routes by which people sign in: with a key, a password, or at an OpenID provider."""

from starlette.routing import Route

from engine.runtime.clock import Clock
from server.auth.authenticator import Authenticator
from server.auth.credential_expiry import CredentialMonitor
from server.auth.password_sign_in import PasswordSignIn
from server.config.settings import Settings
from server.http.accounts import AccountEndpoint
from server.http.session import SessionEndpoint


def create_sign_in_routes(
    authenticator: Authenticator,
    credentials: CredentialMonitor,
    clock: Clock,
    settings: Settings,
    *,
    in_cluster: bool,
    in_process: bool,
) -> list[Route]:
    """Return the routes below /session and /auth. `in_process` is True for an application that serves a single command,
    which needs no client secret."""
    sessions = SessionEndpoint(authenticator, credentials, clock, settings.auth, in_cluster=in_cluster)
    accounts = AccountEndpoint(PasswordSignIn(authenticator, clock, settings.auth), sessions, clock, settings)
    routes = [Route("/session", sessions.respond, methods=["GET", "POST", "DELETE"]), *accounts.routes]
    if settings.auth.oidc.issuer and not in_process:
        from server.http.single_sign_on import SingleSignOnEndpoint  # Authlib would delay every start.

        routes += SingleSignOnEndpoint(authenticator, sessions, clock, settings.auth).routes
    return routes
