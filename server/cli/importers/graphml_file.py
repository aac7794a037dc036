"""Import a GraphML file: its nodes and edges become plain nodes and relations."""

import shlex
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from engine.database.query.parameters import TYPES_KEY
from engine.database.query.result import find_time_types
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from memql.errors import Reason, invalid
from memql.syntax.quoting import quote_member
from memql.types.values import Value, to_plain_json
from server.cli.connection import Client
from server.cli.data_directory import show_progress
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import print_note
from server.cli.scripts.requests import RequestSender
from server.graphml.reader import GraphElement, GraphFile, read_graphml
from server.importers.sources import Source
from server.importers.stored_items import find_principal

BATCH_ROWS = 1_000

_CREATE_NODES = "UNWIND $rows AS row CREATE (n{} {{owner: $owner, domain: $domain}}) SET n += row[0] RETURN id(n)"
_CREATE_RELATIONS = """UNWIND $rows AS row WITH row[0] AS data, row[1] AS source, row[2] AS target
    MATCH (a) WHERE id(a) = source MATCH (b) WHERE id(b) = target
    CREATE (a)-[r{}]->(b) SET r += data RETURN id(r)"""
"""The IDs are variables, since a comparison with a member of a list is no lookup, and would scan all nodes."""


@dataclass(frozen=True, slots=True)
class GraphImport:
    """One import. `label` is for nodes without any, and `relation_type` for edges without one."""

    connection: ConnectionOptions
    source: Source
    label: str
    relation_type: str
    owner: str | None
    domain: str | None

    def run(self, *, dry_run: bool) -> dict[str, Any]:
        """Check the whole file, then write it, and return a row to print. Exit if either fails."""
        try:
            graph = self._read_file()
        except RefusedError as error:
            exit_with_problems([*error.refusal.problems, "nothing was imported"])
        for notice in graph.notices:
            print_note(f"{self.source.name}: {notice}")
        if not dry_run:
            self.connection.run("import", lambda client: self._write_graph(client, graph))
        return {"file": self.source.name, "nodes": len(graph.nodes), "relations": len(graph.edges)}

    def _read_file(self) -> GraphFile:
        maximum = self.connection.settings.imports.document_bytes
        with self.source.open() as file:
            if len(data := file.read(maximum + 1)) > maximum:
                message, hint = f"the file has more than {maximum:,} bytes", "raise `imports.document_bytes`"
                raise RefusedError(invalid("TOO_LARGE", message, self.source.name, hint))
        return read_graphml(data, self.source.name)

    async def _write_graph(self, client: Client, graph: GraphFile) -> None:
        if not self.connection.partition:  # The statement for edges reads, and so needs the journal of the nodes.
            owner = self.owner or await find_principal(client)
            client.select_partition("home" if self.domain == "organization" else f"user:{owner}")
        sender, stored_ids = RequestSender(client, SystemClock()), dict[str, str]()
        groups: defaultdict[str, list[GraphElement]] = defaultdict(list)
        for elements, statement, default in (
            (graph.nodes, _CREATE_NODES, self.label), (graph.edges, _CREATE_RELATIONS, self.relation_type),
        ):  # fmt: skip
            for element in elements:
                names = "".join(f":{quote_member(name)}" for name in element.names or [default])
                groups[statement.format(names)].append(element)
        try:
            with show_progress("importing") as on_progress:
                count = 0
                for text, elements in groups.items():
                    for start in range(0, len(elements), BATCH_ROWS):
                        await self._write_batch(sender, text, batch := elements[start : start + BATCH_ROWS], stored_ids)
                        on_progress(count := count + len(batch), len(graph.nodes) + len(graph.edges))
        except RefusedError as error:
            doubts = ["the last request was not confirmed, and may be written too"] if sender.is_in_doubt else []
            code = ExitCode.PARTLY if sender.positions else ExitCode.FAILED
            exit_with_problems([*error.refusal.problems, *doubts], code)
        finally:
            if positions := sender.positions:
                command = ["memql", "undo", str(positions[0]), "--through", str(positions[-1])]
                arguments = replace(self.connection, partition=client.last_partition).arguments
                print_note(f"to take this import back: {shlex.join([*command, *arguments])}")

    async def _write_batch(
        self, sender: RequestSender, text: str, batch: Sequence[GraphElement], stored_ids: dict[str, str]
    ) -> None:
        """Write nodes, whose IDs are added to `stored_ids`, or edges. A refused batch has written nothing, and is
        halved until it is within the server's limits, or is the element at fault."""
        is_edge = len(batch[0].ids) == 2
        rows: Value = [[each.properties, *(stored_ids[end] for end in each.ids if is_edge)] for each in batch]
        params = {"rows": to_plain_json(rows), "owner": self.owner, "domain": self.domain}
        result = await sender.send(text, params | {TYPES_KEY: {"rows": find_time_types(rows)}}, wait_for_memories=False)
        place = f"{self.source.name}:{batch[0].line}"
        if isinstance(result, Mapping):
            if len(result["rows"]) < len(batch):
                message = "a node was deleted before its edges were written"
                raise RefusedError(invalid("NOT_FOUND", message, place, "take the import back, and repeat it"))
            if not is_edge:
                stored_ids.update((each.ids[0], id_) for each, (id_,) in zip(batch, result["rows"], strict=True))
        elif len(batch) == 1 or result.reason is Reason.UNAVAILABLE or sender.is_in_doubt:
            problems = tuple(replace(problem, place=place, span=None) for problem in result.problems)
            raise RefusedError(replace(result, problems=problems))
        else:
            await self._write_batch(sender, text, batch[: len(batch) // 2], stored_ids)
            await self._write_batch(sender, text, batch[len(batch) // 2 :], stored_ids)
