"""The field `receiptKey`: the public key for receipts of erasures."""

import asyncio
from typing import TYPE_CHECKING

import strawberry

from memql.errors import Refusal, unavailable
from server.graphql.context import Context, ResolverInfo
from server.graphql.types.errors import RefusalError

if TYPE_CHECKING:
    from server.auth.erasure_receipts import ReceiptKey


async def load_receipt_key(context: Context) -> ReceiptKey | Refusal:
    from server.auth.erasure_receipts import ReceiptKey  # Its libraries would delay every start.

    if context.tenants.keys is None:
        return unavailable("NO_KEYS", "this server has no key for receipts", "leave out `signedReceipt`")
    return await asyncio.to_thread(ReceiptKey.derive, context.tenants.keys.database)


async def _read_public_key(info: ResolverInfo) -> str:
    key = await load_receipt_key(info.context)
    if isinstance(key, Refusal):
        raise RefusalError(key)
    return key.public_pem


RECEIPT_KEY = strawberry.field(
    resolver=_read_public_key, description="The public key that verifies the `signedReceipt` of an erasure, as PEM."
)
