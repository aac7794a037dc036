"""Digests of requests, by which a repeated one is recognized."""

import hashlib

from engine.model.commands import CommandRequest


def digest_request(request: CommandRequest) -> tuple[bytes, bytes]:
    """Return digests of the principal's idempotency key and of the request. Neither can be reversed."""
    assert request.key is not None
    key = hashlib.sha256(f"{request.principal.id}\0{request.key}".encode()).digest()[:16]
    # The embedding is left out: a second embedding of the same text differs in its last bits, or uses another model.
    # Default values are left out: a field added by a later version then does not change the digest of old requests.
    command_json = request.command.model_dump_json(exclude={"embedding"}, exclude_defaults=True)
    body = f"{type(request.command).__name__}\0{command_json}"
    return key, hashlib.sha256(body.encode()).digest()[:16]
