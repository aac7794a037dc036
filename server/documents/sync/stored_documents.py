"""Read which documents a server has already, and decide which of them belong to the folder."""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from memql.errors import Reason, Refusal, conflict
from server.documents.sync.collection_names import may_have_moved
from server.graphql_calls import GraphQLClient
from server.importers.recorder import ImportAbortedError

PAGE_SIZE = 999
"""Documents in one response, if the server allows as many, as it does with the default `limits.read_rows`."""
DIGEST_PREFIX = "sync-sha256:"
_SIZE_CODES = ("LIMIT_EXCEEDED", "COST_EXCEEDED")

DOCUMENTS_QUERY = """
    query ($owner: String, $domain: Domain, $first: Int, $after: String) {
        documents(owner: $owner, domain: $domain, first: $first, after: $after) {
            nodes { key title owner domain source collection digest always }
            pageInfo { hasNextPage endCursor }
        }
    }
"""
REMOVED_QUERY = DOCUMENTS_QUERY.replace("documents(", "documents(removed: true, ")
COUNT_QUERY = "query ($domain: Domain) { documents(domain: $domain, first: 1) { totalCount } }"
SECTIONS_QUERY = """
    query ($key: String, $owner: String) {
        documents(key: $key, owner: $owner, first: 1) { nodes { sections { text } } }
    }
"""


@dataclass(frozen=True, slots=True)
class StoredDocument:
    """A document on the server. If a sync has put it, `source` is the path of its file in the folder."""

    key: str
    title: str
    owner: str
    domain: str
    source: str | None
    collection: str | None
    digest: str | None
    always: bool

    @property
    def is_synced(self) -> bool:
        """Whether a sync has put it. A program may put its own documents into the same collection."""
        return bool(self.source and self.digest and self.digest.startswith(DIGEST_PREFIX))


async def list_documents(
    client: GraphQLClient, query: str = DOCUMENTS_QUERY, /, **filters: str
) -> list[StoredDocument]:
    """Return all documents with this `owner` or `domain`. Raise `ImportAbortedError`."""
    return [StoredDocument(**node) for node in await read_nodes(client, query, **filters)]


async def count_documents(client: GraphQLClient, domain: str) -> int | None:
    """Return the number of the documents in a domain, or None if the server refuses."""
    response = await client.execute(COUNT_QUERY, domain=domain)
    return None if isinstance(response, Refusal) else int(response["documents"]["totalCount"])


async def read_nodes(client: GraphQLClient, query: str, /, **filters: str) -> list[dict[str, Any]]:
    """Return the nodes of all pages of a query for documents. Raise `ImportAbortedError`."""
    documents: list[dict[str, Any]] = []
    size, cursor = PAGE_SIZE, None
    while True:
        response = await client.execute(query, first=size, after=cursor, **filters)
        if not isinstance(response, Refusal):
            documents += response["documents"]["nodes"]
            if not response["documents"]["pageInfo"]["hasNextPage"]:
                return documents
            cursor = response["documents"]["pageInfo"]["endCursor"]
        elif response.reason is Reason.NOT_FOUND:  # The first write may create the tenant.
            return []
        elif size > 1 and (response.reason is Reason.LIMIT or response.problems[0].code in _SIZE_CODES):
            size = max(size // 10, 1)
        else:
            raise ImportAbortedError(response)


async def read_section_texts(client: GraphQLClient, document: StoredDocument) -> set[str]:
    """Return the texts of a document's sections, without forgotten ones. Raise `ImportAbortedError`."""
    response = await client.execute(SECTIONS_QUERY, key=document.key, owner=document.owner)
    if isinstance(response, Refusal):
        raise ImportAbortedError(response)
    return {section["text"].strip() for node in response["documents"]["nodes"] for section in node["sections"]}


def choose_domain(documents: Sequence[StoredDocument], collection: str, requested: str | None) -> str:
    """Return the domain of a collection among one owner's documents. Raise `ImportAbortedError` for another one."""
    domains = {document.domain for document in documents if document.collection == collection}
    if requested and domains and requested not in domains:
        message = f"the documents of this folder are in the domain `{max(domains).lower()}`, which cannot be changed"
        raise ImportAbortedError(conflict("EXTERNAL_KEY_TAKEN", message, "--domain", "leave it out, or remove them"))
    return requested or max(domains, default="USER")


def check_not_moved(documents: Sequence[StoredDocument], folder: Path, collection: str, paths: Collection[str]) -> None:
    """Raise `ImportAbortedError` if a new folder has most files of one that may be gone. As a collection of its own,
    it would leave their old versions current beside the new ones."""
    sizes = Counter(document.collection for document in documents)
    shared = Counter(document.collection for document in documents if document.source in paths)
    for other, count in () if collection in sizes else shared.most_common():
        if other and 2 * count > sizes[other] and may_have_moved(other, folder):
            message = f"files with these names were synced from {other}, which was not found; nothing was changed"
            hint = f"if this is that folder, add --collection '{other}'; if not, add --collection '{collection}'"
            raise ImportAbortedError(conflict("MOVED_FOLDER", message, "", hint))
