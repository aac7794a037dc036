"""Import a GraphML file: its nodes and edges become plain nodes and relations.

A large file takes many records, so everything is checked before the first is written. The server previews each batch,
and `TenantRules` finds the conflicts between batches.
"""

import shlex
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import Any

from engine.database.query.parameters import TYPES_KEY
from engine.database.query.result import find_time_types
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Reason, Refusal, invalid
from memql.types.values import to_plain_json
from server.cli.connection import Client
from server.cli.data_directory import show_progress
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import print_note
from server.cli.scripts.requests import RequestSender
from server.graphml.reader import GraphElement, GraphFile, read_graphml
from server.graphml.statements import GraphStatements, Statement
from server.graphml.tenant_rules import RULES_QUERY, TenantRules
from server.importers.sources import Source
from server.importers.stored_items import find_principal

BATCH_ROWS = 1_000
MAX_LISTED_CONFLICTS = 20
_NOTHING_IMPORTED = "nothing was imported"

_Batch = Sequence[GraphElement]
_SendBatch = Callable[[_Batch], Awaitable[Refusal | None]]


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
            for notice in graph.notices:
                print_note(f"{self.source.name}: {notice}")
            self.connection.run("import", lambda client: self._import(client, graph, dry_run=dry_run))
        except RefusedError as error:
            exit_with_problems([*error.refusal.problems, _NOTHING_IMPORTED])
        return {"file": self.source.name, "nodes": len(graph.nodes), "relations": len(graph.edges)}

    def _read_file(self) -> GraphFile:
        maximum = self.connection.settings.imports.document_bytes
        with self.source.open() as file:
            if len(data := file.read(maximum + 1)) > maximum:
                message = f"the file has more than {maximum:,} bytes"
                raise RefusedError(invalid("TOO_LARGE", message, self.source.name, "raise `imports.document_bytes`"))
        graph = read_graphml(data, self.source.name)

        for elements, default_names in ((graph.nodes, (self.label,)), (graph.edges, (self.relation_type,))):
            for index, element in enumerate(elements):
                if not element.names:
                    elements[index] = replace(element, names=default_names)
        return graph

    async def _import(self, client: Client, graph: GraphFile, *, dry_run: bool) -> None:
        sender = RequestSender(client, SystemClock())
        response = await client.execute(RULES_QUERY)
        if isinstance(response, Refusal) and response.reason is Reason.NOT_FOUND:
            # Only a write tells whether the server has `create_tenants`. This one has no rows.
            unwrap(await sender.send("UNWIND [] AS row CREATE ()", {}, wait_for_memories=False, is_write=True))
            response = await client.execute(RULES_QUERY)

        rules = TenantRules(unwrap(response)["catalog"], graph, self.source.name)
        if conflicts := tuple(islice(rules.find_conflicts(), MAX_LISTED_CONFLICTS)):
            raise RefusedError(Refusal(Reason.CONFLICT, conflicts))
        self._print_domains(rules, graph)

        batches = _BatchSender(self, sender, rules, self.owner or unwrap(await find_principal(client)))
        await batches.check(graph)
        if not dry_run:
            await batches.write(graph)

    def _print_domains(self, rules: TenantRules, graph: GraphFile) -> None:
        """Say which nodes their types show to more or fewer users than the options suggest."""
        for labels in dict.fromkeys(node.names for node in graph.nodes):
            is_shared = rules.choose_domain(labels, self.domain) == "organization"
            subject = f"{self.source.name}: the type of `{':'.join(labels)}`"
            if is_shared and not self.domain:
                print_note(f"{subject} shows its nodes to all users; --domain user keeps them private")
            elif not is_shared and self.domain == "organization":
                print_note(f"{subject} is private, so its nodes stay private to their owner")


class _BatchSender:
    """Sends the batches of one import. With partitions, each goes to the home or to the journal of `owner`."""

    def __init__(self, options: GraphImport, sender: RequestSender, rules: TenantRules, owner: str) -> None:
        self._options = options
        self._sender = sender
        self._client = sender.client
        self._rules = rules
        self._owner = owner
        self._statements = GraphStatements(rules, options.owner, options.domain)
        self._stored_ids: dict[str, str] = {}
        self._positions: defaultdict[str | None, list[int]] = defaultdict(list)
        """Those of the written records, by their journal."""

    async def check(self, graph: GraphFile) -> None:
        """Raise `RefusedError` if the server would refuse a batch."""
        edge_groups = _group(graph.edges, lambda edge: tuple(self._rules.nodes[end].names for end in edge.ids))
        # Edges without properties are all alike, if their types and the labels of their ends are.
        samples = [
            list({index if edge.values else -1: edge for index, edge in enumerate(group)}.values())
            for group in edge_groups
        ]
        await self._send_all("checking", [*_group(graph.nodes, self._find_journal), *samples], self._check_batch)

    async def write(self, graph: GraphFile) -> None:
        """Write all batches. If one is refused after all, as when another writer takes its key, undo the others."""
        groups = [*_group(graph.nodes, self._find_journal), *_group(graph.edges, self._find_journal)]
        try:
            await self._send_all("importing", groups, self._write_batch)
        except RefusedError as error:
            is_in_doubt = self._sender.is_in_doubt
            if not is_in_doubt and error.refusal.reason is not Reason.UNAVAILABLE:
                await self._undo()
            if not (is_in_doubt or self._positions):
                raise
            doubts = ["the last request was not confirmed, and may be written too"] if is_in_doubt else []
            code = ExitCode.PARTLY if self._positions else ExitCode.FAILED
            exit_with_problems([*error.refusal.problems, *doubts], code)
        finally:
            for journal, positions in self._list_records():
                command = ["memql", "undo", str(positions[0]), "--through", str(positions[-1])]
                arguments = replace(self._options.connection, partition=journal).arguments
                print_note(f"to take this import back: {shlex.join([*command, *arguments])}")

    def _list_records(self) -> list[tuple[str | None, list[int]]]:
        """Return the journals with their positions. The home is last, since others have relations to its nodes."""
        return sorted(self._positions.items(), key=lambda entry: entry[0] == "home")

    async def _undo(self) -> None:
        """Undo the records until one is refused. A range would include what the caller has written between them."""
        for journal, positions in self._list_records():
            self._client.select_partition(journal)
            while positions:
                input_ = {"position": positions[-1], "reason": "the rest of its import was refused"}
                if isinstance(await self._client.mutate("undo", "... on UndoPayload { position }", input_), Refusal):
                    return
                positions.pop()
            del self._positions[journal]

    def _find_journal(self, element: GraphElement) -> str:
        domains = {self._statements.choose_domain(self._rules.nodes[id_]) for id_ in element.ids}
        return self._options.connection.partition or ("home" if domains == {"organization"} else f"user:{self._owner}")

    async def _send_all(self, activity: str, groups: Sequence[_Batch], send: _SendBatch) -> None:
        count = 0
        total = sum(map(len, groups))
        with show_progress(activity) as on_progress:
            for group in groups:
                self._client.select_partition(self._find_journal(group[0]))
                for start in range(0, len(group), BATCH_ROWS):
                    batch = group[start : start + BATCH_ROWS]
                    await self._send_in_halves(batch, send)
                    count += len(batch)
                    on_progress(count, total)

    async def _send_in_halves(self, batch: _Batch, send: _SendBatch) -> None:
        """Halve a refused batch until it is within the server's limits, or is the element at fault."""
        refusal = await send(batch)
        if refusal is None:
            return
        if len(batch) == 1 or refusal.reason is Reason.UNAVAILABLE or self._sender.is_in_doubt:
            problems = tuple(replace(problem, place=self._locate(batch), span=None) for problem in refusal.problems)
            raise RefusedError(replace(refusal, problems=problems))
        await self._send_in_halves(batch[: len(batch) // 2], send)
        await self._send_in_halves(batch[len(batch) // 2 :], send)

    async def _check_batch(self, batch: _Batch) -> Refusal | None:
        build = self._statements.check_edges if _has_edges(batch) else self._statements.check_nodes
        result = await self._send(build(batch))
        return result if isinstance(result, Refusal) else None

    async def _write_batch(self, batch: _Batch) -> Refusal | None:
        if _has_edges(batch):
            result = await self._send(self._statements.create_edges(batch, self._stored_ids))
        else:
            result = await self._send(self._statements.create_nodes(batch))
        if isinstance(result, Refusal):
            return result

        if self._sender.positions:
            self._positions[self._client.last_partition].append(self._sender.positions.pop())
        if len(result["rows"]) < len(batch):
            message = "a node was deleted before its edges were written"
            raise RefusedError(invalid("NOT_FOUND", message, self._locate(batch), "repeat the import"))
        if not _has_edges(batch):
            self._stored_ids.update((node.ids[0], id_) for node, (id_,) in zip(batch, result["rows"], strict=True))
        return None

    async def _send(self, statement: Statement) -> Mapping[str, Any] | Refusal:
        parameters = {name: to_plain_json(value) for name, value in statement.parameters.items()}
        parameters[TYPES_KEY] = find_time_types(statement.parameters)
        # A preview is sent as a write too, so that it needs the same rights.
        return await self._sender.send(statement.text, parameters, wait_for_memories=False, is_write=True)

    def _locate(self, batch: _Batch) -> str:
        return f"{self._options.source.name}:{batch[0].line}"


def _has_edges(batch: _Batch) -> bool:
    return len(batch[0].ids) == 2


def _group(elements: Iterable[GraphElement], find_key: Callable[[GraphElement], object]) -> list[_Batch]:
    """Return the elements in groups that have the same labels or type, and the same key."""
    groups = defaultdict(list)
    for element in elements:
        groups[element.names, find_key(element)].append(element)
    return list(groups.values())
