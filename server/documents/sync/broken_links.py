"""List the links of a synced folder that lead nowhere."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from urllib.parse import unquote

from engine.text.link_targets import Address
from server.documents.sync.stored_documents import read_nodes
from server.graphql_calls import GraphQLClient

BROKEN_LINKS_QUERY = """
    query ($owner: String, $domain: Domain, $collection: String, $first: Int, $after: String) {
        documents(owner: $owner, domain: $domain, collection: $collection, first: $first, after: $after) {
            nodes { key source brokenLinks { target isAmbiguous } }
            pageInfo { hasNextPage endCursor }
        }
    }
"""


@dataclass(frozen=True, slots=True, order=True)
class FileLink:
    """A link in the file with this path."""

    file: str
    target: str
    is_ambiguous: bool


async def list_broken_links(
    client: GraphQLClient, folder: Path, paths: Sequence[str], **filters: str
) -> list[FileLink]:
    """Return the broken links of the documents with this `collection`, `domain` and `owner`. `paths` are the files of
    the folder. A link to one that is no document, such as a video, is not broken. Raise `ImportAbortedError`."""
    documents = await read_nodes(client, BROKEN_LINKS_QUERY, **filters)
    other_paths = set(paths) - {document["source"] for document in documents}
    other_names = set(map(_fold_name, other_paths))

    links = (
        FileLink(document["source"] or document["key"], link["target"], link["isAmbiguous"])
        for document in documents
        for link in document["brokenLinks"]
    )
    return sorted(link for link in links if link.is_ambiguous or not _leads_to_file(link, folder, other_names))


def _leads_to_file(link: FileLink, folder: Path, other_names: set[str]) -> bool:
    path = unquote(link.target)
    # It may lead out of the folder. Unlike `Path.exists`, this takes a name of any length.
    is_on_disk = os.path.exists(folder / PurePosixPath(link.file).parent / path.lstrip("/"))  # noqa: PTH110
    return is_on_disk or _fold_name(path) in other_names


def _fold_name(path: str) -> str:
    return PurePosixPath(Address.parse(path).page).name
