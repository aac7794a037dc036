"""Asynchronous reads of a table's sync: the stored nodes and relations to compare it with, and outdated answers."""

from collections.abc import Mapping, Sequence
from typing import Any

from . import operations
from .connection import AsyncConnection
from .queries import AsyncQueries
from .tables import statements
from .tables.fields import OWNER, Field, NodeType, Relation
from .tables.link_difference import LinkDifference, find_ends
from .tables.node_difference import NodeDifference, list_compared_fields
from .tables.results import refuse
from .tables.rows import Rows
from .tables.stored import Link, Node, Owners
from .variables import without_none

_KEYS_PER_READ = 50_000
_IDS_PER_READ = 1_000
_ANSWERS_PER_READ = 200
_MAX_ID_DIGITS = 19


class AsyncTableReader:
    """Reads for one table. `tables` is the server's description of the types, and `owner` the caller's option."""

    def __init__(self, connection: AsyncConnection, rows: Rows, tables: Mapping[str, Any], owner: str | None) -> None:
        self._connection = connection
        self._rows = rows
        self._all_owners = OWNER in rows.values
        self._max_rows: int = tables["maxReadRows"]
        if self._all_owners and owner is not None:
            raise refuse("INVALID_OPTION", "the table has a column for the owner", "owner", "leave out one of them")

        name = tables["caller"] if owner is None else str(owner)
        self.owners = Owners(None if self._all_owners else name, tables["partitionCount"], {})

    async def compare_nodes(self, *, deletes: bool) -> NodeDifference:
        """Return what must be written for a table of nodes. Raise `TableError`."""
        rows = self._rows
        await self._find_partitions()
        # Relations are read first, so that none has an unknown end if another sync is writing.
        links = {field: await self._read_links(relation, []) for field, relation in rows.relations.items()}
        nodes = await self._read_nodes(rows.type, list_compared_fields(rows))

        difference = NodeDifference(rows, nodes, self.owners, deletes=deletes)
        difference.add_deleted_nodes(await self._find_deleted(difference.new_rows))
        difference.check_nodes()
        for field, relation in rows.relations.items():
            targets = [] if relation.target is rows.type else await self._read_targets(relation)
            difference.compare_relations(field, relation, links[field], targets)
        rows.raise_problems()
        return difference

    async def compare_links(self, relation: Relation, *, deletes: bool) -> LinkDifference:
        """Return what must be written for a link table. Raise `TableError`."""
        rows = self._rows
        links = await self._read_links(relation, rows.properties)
        near, far = [await self._read_targets(rows.relations[field]) for field in find_ends(rows)]

        difference = LinkDifference(rows, links, near, far, deletes=deletes)
        rows.raise_problems()
        return difference

    async def list_outdated_answers(self) -> list[str]:
        return await self._list_answers(outdated=True)

    async def list_relying_answers(self, ids: Sequence[str]) -> list[str]:
        """Return the IDs of the answers that are not outdated, and have relied on one of these nodes."""
        if len(ids) > _IDS_PER_READ and not await self._has_answers():
            return []

        answers: list[str] = []
        size = min(_IDS_PER_READ, self._max_rows)
        for start in range(0, len(ids), size):
            answers += await self._list_answers(outdated=False, reliedOn=ids[start : start + size])
        return list(dict.fromkeys(answers))

    async def _has_answers(self) -> bool:
        return bool((await self._connection.execute(operations.ANSWER_IDS, {"first": 1}))["result"]["nodes"])

    async def _list_answers(self, **filters: object) -> list[str]:
        ids: list[str] = []
        cursor = None
        while True:
            variables = without_none(**filters, first=min(_ANSWERS_PER_READ, self._max_rows), after=cursor)
            page = (await self._connection.execute(operations.ANSWER_IDS, variables))["result"]
            ids += [node["id"] for node in page["nodes"]]
            if not page["pageInfo"]["hasNextPage"]:
                return ids
            cursor = page["pageInfo"]["endCursor"]

    async def _find_partitions(self) -> None:
        if not (self._all_owners and self.owners.partition_count):
            return
        names = list(set(self._rows.values[OWNER]).difference(self.owners.partitions))
        for start in range(0, len(names), _IDS_PER_READ):
            part = names[start : start + _IDS_PER_READ]
            result = (await self._connection.execute(operations.PARTITIONS_OF, {"owners": part}))["result"]
            self.owners.partitions.update(zip(part, result["partitionsOf"], strict=True))

    async def _read_targets(self, relation: Relation) -> list[Node]:
        has_owners = self._all_owners and relation.target.is_private
        return await self._read_nodes(relation.target, [relation.key, OWNER] if has_owners else [relation.key])

    async def _read_nodes(self, type_: NodeType, fields: Sequence[Field]) -> list[Node]:
        statement = statements.read_nodes(type_, fields, all_owners=self._all_owners)
        nodes = []
        for journal in self.owners.list_journals([type_]):
            for id_, *values in await self._read(journal, statement):
                nodes.append(Node(id_, journal, dict(zip(fields, values, strict=True))))
        return nodes

    async def _read_links(self, relation: Relation, fields: Sequence[Field]) -> list[Link]:
        statement = statements.read_links(self._rows.type, relation, fields, all_owners=self._all_owners)
        links = []
        for journal in self.owners.list_journals([self._rows.type, relation.target]):
            for id_, near, far, *values in await self._read(journal, statement):
                links.append(Link(id_, near, far, dict(zip(fields, values, strict=True))))
        return links

    async def _find_deleted(self, new_rows: Sequence[int]) -> list[Node]:
        """Return deleted nodes among which are all that last had the keys of these rows, the latest at the end."""
        rows = self._rows
        # The field with the most values finds the fewest other nodes.
        choices = {field: list(dict.fromkeys(rows.values[field][row] for row in new_rows)) for field in rows.key_fields}
        key = max(choices, key=lambda field: len(choices[field]))
        forms = choices[key]
        if key.scalar == "ID" and key is not OWNER:
            numbers = [int(form) for form in forms if form.isdecimal() and len(form) <= _MAX_ID_DIGITS]
            forms += [number for number in numbers if number < 2**63]

        fields = list_compared_fields(rows)
        search = statements.find_former_nodes(rows.type, key, all_owners=self._all_owners)
        nodes: dict[str, Node] = {}
        for journal in self.owners.list_journals([rows.type]):
            for start in range(0, len(forms), _KEYS_PER_READ):
                ids = [id_ for (id_,) in await self._read(journal, search, keys=forms[start : start + _KEYS_PER_READ])]
                versions = (
                    await self._read(journal, statements.read_versions(rows.type, fields), ids=ids) if ids else []
                )
                for id_, has_ended, *values in versions:
                    nodes.pop(id_, None)
                    if has_ended:
                        nodes[id_] = Node(id_, journal, dict(zip(fields, values, strict=True)))
        return list(nodes.values())

    async def _read(self, journal: str, statement: str, **parameters: object) -> list[list[Any]]:
        queries = AsyncQueries(self._connection.in_partition(journal))
        table = await queries.query_all(statement, self.owners.add_parameter(statement, parameters))
        return [list(row.values()) for row in table]
