"""Find the files of a plain import that a sync keeps as documents, so that no second copy is recorded beside them."""

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath

from memql.errors import Refusal
from server.documents.sync.collection_names import is_file_of
from server.documents.sync.plan import has_digest
from server.documents.sync.stored_documents import StoredDocument, list_documents
from server.graphql_calls import GraphQLClient
from server.importers.formats import DOCUMENT_FORMATS
from server.importers.inputs import InputFile
from server.importers.recorder import ImportAbortedError
from server.importers.stored_items import find_principal


class SyncedFiles:
    """The synced documents of the owner of an import, and the organization's if that is its `domain`."""

    def __init__(self, client: GraphQLClient, owner: str | None, domain: str | None) -> None:
        self._client, self._owner, self._domain = client, owner, domain
        self._by_file_name: defaultdict[str, list[StoredDocument]] | None = None

    async def compare(self, input_file: InputFile) -> dict[str, bool]:
        """Return the names of the files that have a document, each with whether it is unchanged."""
        if input_file.format not in DOCUMENT_FORMATS or input_file.options.stream:
            return {}
        if self._by_file_name is None:
            self._by_file_name = defaultdict(list)
            for document in await self._list_documents():
                self._by_file_name[PurePosixPath(document.source or "").name].append(document)
        return dict(_compare_files(input_file, self._by_file_name))

    async def _list_documents(self) -> list[StoredDocument]:
        owner = self._owner or await find_principal(self._client)
        if isinstance(owner, Refusal):
            return []
        filters = {"domain": "ORGANIZATION"} if self._domain == "ORGANIZATION" else {"owner": owner}
        try:
            return [each for each in await list_documents(self._client, **filters) if each.is_synced]
        except ImportAbortedError:
            return []  # The key may only write.


def _compare_files(input_file: InputFile, documents: Mapping[str, list[StoredDocument]]) -> Iterator[tuple[str, bool]]:
    for source in input_file.sources:
        namesakes = documents.get(source.path.name, [])
        own = [each for each in namesakes if is_file_of(each.collection, each.source, os.path.realpath(source.name))]
        candidates = own or [each for each in namesakes if each.source == str(source.path)]
        is_unchanged = any(has_digest(source, each.digest, input_file.options) for each in candidates)
        if own or is_unchanged:
            yield source.name, is_unchanged
