"""Sign and verify receipts of erasures. A receipt is a JSON Web Token with an Ed25519 signature (RFC 8037), so any
library for these can verify it with the public key."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

import jwt
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key

from memql.errors import Refusal, invalid
from server.auth.credential_database import CredentialDatabase

FORMAT = 1
_TYPE = "memql-erasure+jwt"
_NOT_COVERED = "backups, exports, and copies that have left the server"
_FRAGMENTS = "fragments in the files of graphs, since the server's allocator doesn't clear new memory"


@dataclass(frozen=True, slots=True)
class ErasureClaims:
    """What a receipt states; docs/guides/erasure.md explains each claim. It has neither the name of an author nor the
    reason, since these are content."""

    tenant: str
    position: int
    signed_at: str
    actor: str
    by_administrator: bool
    owner: str | None
    ids: Sequence[str]
    complete: bool
    retained_items: int
    retained_ids: Sequence[str]
    purged: bool
    unpurged_places: Sequence[str] | None


class ReceiptKey:
    """The key with which all processes and nodes of a server sign."""

    def __init__(self, seed: bytes) -> None:
        self._key = Ed25519PrivateKey.from_private_bytes(seed)

    @classmethod
    def derive(cls, credentials: CredentialDatabase) -> ReceiptKey | Refusal:
        seed = credentials.derive_key("erasure receipts")
        return seed if isinstance(seed, Refusal) else cls(seed)

    @property
    def public_pem(self) -> str:
        return self._key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()

    def sign(
        self, claims: ErasureClaims, *, may_leave_fragments: bool, positions: Mapping[str, int] | None = None
    ) -> str:
        """Return a receipt. That of a partitioned tenant has the `positions` of the journals in which it has erased."""
        not_covered = f"{_NOT_COVERED}; {_FRAGMENTS}" if may_leave_fragments else _NOT_COVERED
        payload = {"format": FORMAT, **asdict(claims), "not_covered": not_covered}
        payload |= {"positions": dict(positions)} if positions else {}
        return jwt.encode(payload, jwt.Key.load(self._key, "EdDSA"), headers={"typ": _TYPE})


def verify_receipt(receipt: str, public_pem: str) -> dict[str, Any] | Refusal:
    """Return the claims of a receipt, if it was signed with that key."""
    try:
        key = load_pem_public_key(public_pem.encode())
    except ValueError, UnsupportedAlgorithm:
        key = None
    if not isinstance(key, Ed25519PublicKey):
        return invalid("RECEIPT_INVALID", "the key is not one for receipts", "", "get it with `memql receipts key`")
    try:
        claims: dict[str, Any] = jwt.decode(receipt, jwt.Key.load(key, "EdDSA"), ["EdDSA"])
    except jwt.InvalidSignatureError:
        message = "the receipt was changed, or signed with another key"
        return invalid("RECEIPT_INVALID", message, "", "use the key of the server that has issued it")
    except jwt.InvalidTokenError:
        claims = {}
    if not isinstance(claims.get("format"), int) or jwt.get_unverified_header(receipt).get("typ") != _TYPE:
        return invalid("RECEIPT_INVALID", "this is not a receipt of an erasure", "", "each must be whole, in one line")
    if claims["format"] > FORMAT:
        message = "the receipt was written by a newer version of MemQL"
        return invalid("RECEIPT_NEWER", message, "", "install that version, or a later one")
    return claims
