"""Record imported lines on a server, in batches. Each line is recorded once, however often it is imported.

Events are identified by their external key within a stream. An event that is sent again is answered with the recorded
one, so an import that was cut off is completed by repeating it. Other items are looked up first (`stored_items`). A
refused line doesn't affect the others. Streams are sent concurrently, the lines of one stream in their order.
"""

import asyncio
import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from engine.model import documents
from engine.model.references import parse_reference
from memql.errors import Problem, Reason, Refusal
from server.graphql_calls import ERROR_FIELDS, PARTITION_REQUIRED, GraphQLClient, parse_refusal, to_problem
from server.importers.lines import ITEM_TYPES, EventLine, ItemLine, Line, Location, RefusedLine, to_line_field
from server.importers.stored_items import StoredItem, find_entity_additions, find_principal, find_stored_items

BATCH_EVENTS = 500
"""Events in one command: half of what a tenant accepts by default."""
BATCH_BYTES = 4_194_304
"""Bytes to buffer before sending: a quarter of what a request may have by default."""
BUFFER_LINES = 2_000
"""Lines to buffer before sending."""
ITEMS_PER_REQUEST = 20
"""Entities, goals or tasks in one request."""
CONCURRENT_STREAMS = 4
"""Streams that are sent concurrently: the server commits concurrent writes together."""

RECORD_MUTATION = f"""
    mutation ($input: RecordEventsInput!) {{
        answer: recordEvents(input: $input) {{
            {ERROR_FIELDS}
            ... on RecordEventsPayload {{
                position ids unchangedIds skipped {{ index problems {{ code message place hint }} }}
            }}
        }}
    }}
"""
STREAM_MUTATION = f"""
    mutation ($input: CreateStreamInput!) {{
        answer: createStream(input: $input) {{ {ERROR_FIELDS} ... on Receipt {{ position ids }} }}
    }}
"""
CORRECT_MUTATION = f"""
    mutation ($input: CorrectItemInput!) {{
        answer: correctItem(input: $input) {{ {ERROR_FIELDS} ... on Receipt {{ position }} }}
    }}
"""
POSITION_QUERY = "{ position }"
CALLS_QUERY = "{ catalog { settings { readCalls } } }"
LAST_EVENT_QUERY = """
    query ($stream: ItemReference!) { events(stream: $stream, last: 1) { nodes { externalKey } } }
"""
STREAM_QUERY = """
    query ($id: ID, $key: String, $owner: String, $domain: Domain) {
        stream(id: $id, key: $key, owner: $owner, domain: $domain) { retiredAt eventCount metadata }
    }
"""
CONSOLIDATION_QUERY = """
    query ($position: Position!) {
        search(input: {text: "everything", atLeast: $position, waitForMemories: true}, first: 1) { position }
    }
"""
PARTITIONS_QUERY = "query ($position: Position!) { position(atLeast: $position, waitForMemories: true) }"
"""Waits for all journals of a partitioned tenant, which no search covers."""
POLL_SECONDS = 0.25
"""Seconds between two checks whether all events are consolidated."""

EDITED_MESSAGES = "changes to messages that were imported before"
"""How to name `ImportCounts.edited_lines` among what was skipped."""
EARLIER_CALLS = "tool calls and results in the part of a session that was recorded before"
"""How to name `ImportCounts.earlier_calls` among what was skipped."""
CHANGED_NOTES = (
    "files have changed since they were imported, and their old paragraphs stay; "
    "`memql import --sync --adopt FOLDER` replaces them"
)
"""The notice for notes and documents if `ImportCounts.has_changed_streams`."""

_DOCUMENT_EXISTS = Problem(
    "DOCUMENT_EXISTS",
    "there is a document with this name, so nothing was added beside it",
    "",
    "update it with `memql import --sync FOLDER`; if this is another file, give it a --stream",
)
_KEY_TAKEN = "EXTERNAL_KEY_TAKEN"
_FORGOTTEN_STREAM = Problem(
    "RETIRED", "this stream was forgotten", "stream", "undo the forgetting, or import into another stream"
)
_INDEX = re.compile(r"events\[(\d+)\]")


@dataclass(slots=True)
class ImportCounts:
    """What happened to the lines of one file."""

    recorded_lines: int = 0
    known_lines: int = 0
    refused_lines: int = 0
    edited_lines: int = 0
    """The known lines whose text or author is not the recorded one anymore."""
    earlier_calls: int = 0
    """The calls that were left out since later events of their stream are recorded."""
    has_changed_streams: bool = False
    """Whether a stream that had events has got more, or has some that the file lacks."""
    position: int = 0
    """A position at which every line that was recorded can be read."""

    @property
    def total_lines(self) -> int:
        return self.recorded_lines + self.known_lines + self.refused_lines


@dataclass(frozen=True, slots=True)
class _StoredStream:
    """A stream before the import."""

    is_forgotten: bool = False
    event_count: int = 0
    is_document: bool = False


class ImportAbortedError(Exception):
    """The import was aborted. What was recorded stays."""

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(str(refusal))
        self.refusal = refusal


@dataclass(slots=True)
class LineRecorder:
    """Records lines on one server. `on_refused` is called for each line that is refused; with `strict`, the first one
    aborts the import."""

    client: GraphQLClient
    on_refused: Callable[[RefusedLine], None]
    owner: str | None = None
    domain: str | None = None
    strict: bool = False
    counts: ImportCounts = field(default_factory=ImportCounts)
    position: int = 0
    """The latest position that the tenant is known to have."""
    _items: list[ItemLine] = field(default_factory=list)
    _events: dict[str, list[EventLine]] = field(default_factory=dict)
    _buffered_bytes: int = 0
    _buffered_lines: int = 0
    _max_events: int = BATCH_EVENTS
    _principal: str = ""
    _named_streams: set[str] = field(default_factory=set)
    _refused_files: set[str] = field(default_factory=set)
    _streams: dict[str, _StoredStream] = field(default_factory=dict)
    _reads_calls: bool | None = None
    _last_keys: dict[str, str | None] = field(default_factory=dict)
    """For a stream with calls, the key of its last event before the import; None once that line has been passed."""

    async def reads_calls(self) -> bool:
        """Return whether the tenant reads calls of tools."""
        if self._reads_calls is None:
            response = await self.client.execute(CALLS_QUERY)
            if isinstance(response, dict):
                self._reads_calls = bool(response["catalog"]["settings"]["readCalls"])
            elif response.reason is Reason.UNAVAILABLE:
                raise ImportAbortedError(response)
            else:  # The first write may create the tenant, and a new one reads calls.
                self._reads_calls = response.reason is Reason.NOT_FOUND
        return self._reads_calls

    async def record_lines(
        self,
        lines: Iterable[Line],
        on_progress: Callable[[ImportCounts], None],
        synced_files: Mapping[str, bool] | None = None,
    ) -> ImportCounts:
        """Record all lines, batch by batch. `synced_files` are left out; it says whether each equals its document."""
        self.counts, line_counts = ImportCounts(), Counter[str]()
        response = await self.client.execute(POSITION_QUERY)
        if isinstance(response, dict):  # else the tenant doesn't exist yet, or recording will report the problem
            self._advance_to(response["position"])
        for line in lines:
            match line:
                case RefusedLine():
                    self._report_refused(line)
                case ItemLine():
                    self._items.append(line)
                case EventLine(location) if synced_files and location.file in synced_files:
                    if synced_files[location.file]:
                        self.counts.known_lines += 1
                    else:
                        self._refuse_document(location.file)
                case EventLine():
                    if line.call_form and await self.reads_calls():
                        line = _with_calls(line)  # noqa: PLW2901
                    self._events.setdefault(line.stream, []).append(line)
                    self._buffered_bytes += line.size
                    line_counts[line.stream] += 1
            self._buffered_lines += 1
            if self._buffered_lines >= BUFFER_LINES or self._buffered_bytes >= BATCH_BYTES:
                await self._flush()
                on_progress(self.counts)
        await self._flush()
        self.counts.has_changed_streams |= any(self._streams[key].event_count > n for key, n in line_counts.items())
        on_progress(self.counts)
        return self.counts

    async def _flush(self) -> None:
        """Send the buffered lines. Entities go first, so that they exist when the events are consolidated."""
        items, events = self._items, self._events
        self._items, self._events, self._buffered_bytes, self._buffered_lines = [], {}, 0, 0
        await self._record_items([line for line in items if line.type == "entity"])
        # Checked before any stream is sent, since concurrent reads would shuffle the order of their writes.
        for stream in list(events):
            if (stored := await self._read_stream(stream)).is_forgotten:
                for line in events.pop(stream):
                    self._report_refused(RefusedLine(line.location, _FORGOTTEN_STREAM))
            elif stored.is_document:
                for line in events.pop(stream):
                    self._refuse_document(line.location.file)
            elif stored.event_count and self._reads_calls:
                events[stream] = await self._remove_earlier_calls(stream, events[stream])
        semaphore = asyncio.Semaphore(CONCURRENT_STREAMS)

        async def send(stream: str, lines: list[EventLine]) -> None:
            async with semaphore:
                if lines and lines[0].stream_name and stream not in self._named_streams:
                    await self._create_stream(lines[0])
                await self._record_events(stream, lines)

        try:
            async with asyncio.TaskGroup() as group:
                for stream, lines in events.items():
                    group.create_task(send(stream, lines))
        except* ImportAbortedError as aborted:
            raise aborted.exceptions[0] from None
        await self._record_items([line for line in items if line.type != "entity"])

    # Events

    async def _read_stream(self, stream: str) -> _StoredStream:
        """Return what a key names. Recording into a forgotten stream would start a new one, with the forgotten events,
        and recording into a document would put a second version beside the current one."""
        if stream not in self._streams:
            response = await self.client.execute(STREAM_QUERY, **self._refer_to_stream(stream))
            match response["stream"] if isinstance(response, dict) else None:
                case {"retiredAt": str()}:
                    self._streams[stream] = _StoredStream(is_forgotten=True)
                case {"metadata": {documents.DOCUMENT_KEY: {"version": _, "sections": _}}}:
                    self._streams[stream] = _StoredStream(is_document=True)
                case node:
                    self._streams[stream] = _StoredStream(event_count=node["eventCount"] if node else 0)
        return self._streams[stream]

    async def _remove_earlier_calls(self, stream: str, lines: Sequence[EventLine]) -> list[EventLine]:
        """Return the lines without the calls before the stream's last event. An earlier import may have left these out,
        and they would now follow a prompt for which they weren't made. If the hook has recorded that event, it has
        recorded the calls too."""
        if stream not in self._last_keys:
            response = await self.client.execute(LAST_EVENT_QUERY, stream=self._refer_to_stream(stream))
            if isinstance(response, Refusal) and _concerns_all_lines(response):
                raise ImportAbortedError(response)
            nodes = response["events"]["nodes"] if isinstance(response, dict) else []
            self._last_keys[stream] = (nodes[0]["externalKey"] or "") if nodes else None

        remaining = []
        for line in lines:
            if line.is_call and self._last_keys[stream] is not None:
                self.counts.earlier_calls += 1
            else:
                remaining.append(line)
            if line.event.get("externalKey") == self._last_keys[stream]:
                self._last_keys[stream] = None
        return remaining

    async def _record_events(self, stream: str, lines: Sequence[EventLine]) -> None:
        """Record the lines of one stream. Lines with an error are skipped; with `strict`, none of their batch is
        recorded."""
        while lines:
            batch = _take_batch(lines, self._max_events)
            events, on_error = _event_inputs(batch), "FAIL" if self.strict else "SKIP"
            reference = self._refer_to_stream(stream)
            response = await self._send(RECORD_MUTATION, {"stream": reference, "events": events, "onError": on_error})
            if isinstance(response, Refusal):
                await self._handle_refusal(stream, batch, response)
            else:
                new_count = len(set(response["ids"]) - set(response["unchangedIds"]))
                self.counts.recorded_lines += new_count
                self.counts.has_changed_streams |= bool(new_count and self._streams[stream].event_count)
                self.counts.known_lines += len(response["ids"]) - new_count
                self._advance_to(response["position"])
                earlier_lines = []
                for skipped in response["skipped"]:
                    line, problem = batch[skipped["index"]], to_problem(skipped["problems"][0])
                    if problem.code == _KEY_TAKEN and _has_other_form(line):
                        earlier_lines.append(_to_other_form(line))
                    elif problem.code == _KEY_TAKEN and line.is_editable:
                        self._count_edited(1)
                    else:
                        self._report_refused(_to_refused_line(line, problem))
                await self._record_events(stream, earlier_lines)
            lines = lines[len(batch) :]

    async def _handle_refusal(self, stream: str, batch: Sequence[EventLine], refusal: Refusal) -> None:
        """Report the line for which a batch was refused. If the refusal names none, such as for a batch that is too
        large, find it by bisection."""
        problem = refusal.problems[0]
        taken = {int(m[1]) for each in refusal.problems if each.code == _KEY_TAKEN and (m := _INDEX.match(each.place))}
        if any(_has_other_form(batch[index]) for index in taken):
            lines = [_to_other_form(line) if index in taken else line for index, line in enumerate(batch)]
            await self._record_events(stream, lines)
        elif edited := {index for index in taken if batch[index].is_editable}:
            self._count_edited(len(edited))
            await self._record_events(stream, [line for index, line in enumerate(batch) if index not in edited])
        elif match_ := _INDEX.match(problem.place):
            self._report_refused(_to_refused_line(batch[int(match_[1])], problem))
        elif problem.place == "stream" or len(batch) == 1:
            for line in batch:
                self._report_refused(_to_refused_line(line, problem))
        else:
            half = len(batch) // 2
            if refusal.reason is Reason.LIMIT or problem.code == "LIMIT_EXCEEDED":
                self._max_events = max(1, half)
            await self._record_events(stream, batch[:half])
            await self._record_events(stream, batch[half:])

    def _refuse_document(self, file: str) -> None:
        if file not in self._refused_files:
            self._refused_files.add(file)
            self._report_refused(RefusedLine(Location(file), _DOCUMENT_EXISTS))

    def _count_edited(self, count: int) -> None:
        self.counts.known_lines += count
        self.counts.edited_lines += count

    # Entities and streams

    async def _record_items(self, lines: Sequence[ItemLine]) -> None:
        """Record the items that don't exist yet, in their order."""
        for start in range(0, len(lines), ITEMS_PER_REQUEST):
            batch = lines[start : start + ITEMS_PER_REQUEST]
            # An earlier line of the batch, or another import, may take a key after it was looked up.
            taken_lines = await self._create_items(await self._select_new_items(batch))
            for line in taken_lines:
                if await self._create_items(await self._select_new_items([line])):
                    hint = "import with a key that may read it, or give this line an `externalKey` of its own"
                    self._report_taken_key(line, "an item that you can't read has this external key", hint)

    async def _select_new_items(self, lines: Sequence[ItemLine]) -> list[ItemLine]:
        """Return the lines whose items don't exist, each with the key to use, and count or report the others."""
        new_lines = []
        for line, item in zip(lines, await self._find_stored_items(lines), strict=True):
            if item is None:
                new_lines.append(line)
            elif not item.differences and self.domain in (None, item.node["domain"]):
                self.counts.known_lines += 1
            elif not item.differences:
                message = f"{item.id} was imported from such a line, in the domain {item.node['domain'].lower()}"
                self._report_taken_key(line, message, "erase it first, or give this line an `externalKey` of its own")
            elif line.type == "entity" and await self._extend_entity(line, item):
                continue
            elif line.distinct_key:
                new_lines.append(replace(line, item={**line.item, "externalKey": line.distinct_key}))
            else:
                fields = ", ".join(f"`{name}`" for name in item.differences)
                message = f"{item.id} has the external key `{line.item['externalKey']}`, but differs in {fields}"
                self._report_taken_key(line, message, "an import changes no item: correct it, or use another key")
        return new_lines

    async def _find_stored_items(self, lines: Sequence[ItemLine]) -> Sequence[StoredItem | None]:
        owner = self.owner or self._principal or await find_principal(self.client)
        items = owner if isinstance(owner, Refusal) else await find_stored_items(self.client, lines, owner)
        if isinstance(owner, str):
            self._principal = owner
        if not isinstance(items, Refusal):
            return items
        if items.reason is Reason.UNAVAILABLE:
            raise ImportAbortedError(items)
        # The first write may create the tenant, and a key may allow only writing. The server refuses a key that is
        # taken, so nothing is recorded twice.
        return [None] * len(lines)

    async def _extend_entity(self, line: ItemLine, entity: StoredItem) -> bool:
        """Add to an entity the aliases and other values that a line has in addition, since a second entity would make
        the name ambiguous. Return False if the line is about another entity."""
        newest = entity.node["history"][-1]
        additions = find_entity_additions(line.item, newest["properties"])
        if additions:
            input_ = {"id": entity.id, "ifVersion": newest["version"], "set": additions, "reason": "imported"}
            self._count_item(line, await self._send(CORRECT_MUTATION, input_))
        return bool(additions)

    async def _create_items(self, lines: Sequence[ItemLine]) -> list[ItemLine]:
        """Create items with one request if possible. Return the lines whose keys are taken."""
        if not lines:
            return []
        variables = {f"i{index}": {**self._ownership, **_item_input(line)} for index, line in enumerate(lines)}
        responses = await self.client.execute(_items_mutation(lines), **variables)
        if isinstance(responses, Refusal):
            if _concerns_all_lines(responses):
                raise ImportAbortedError(responses)
            if len(lines) > 1:  # the server accepts fewer at once, or can't parse one of them
                return [taken for line in lines for taken in await self._create_items([line])]
            self._report_refused(RefusedLine(lines[0].location, responses.problems[0]))
            return []
        taken_lines = []
        for index, line in enumerate(lines):
            refusal = parse_refusal(responses[f"a{index}"])
            if refusal and any(problem.code == _KEY_TAKEN for problem in refusal.problems):
                taken_lines.append(line)
            else:
                self._count_item(line, refusal or responses[f"a{index}"])
        return taken_lines

    def _count_item(self, line: ItemLine, result: Mapping[str, Any] | Refusal) -> None:
        if not isinstance(result, Refusal):
            self.counts.recorded_lines += 1
            self._advance_to(result["position"])
        elif _concerns_all_lines(result):
            raise ImportAbortedError(result)
        else:
            problem = result.problems[0]
            place = f"{line.type}.{to_line_field(problem.place)}"
            self._report_refused(RefusedLine(line.location, replace(problem, place=place)))

    def _report_taken_key(self, line: ItemLine, message: str, hint: str) -> None:
        self._report_refused(RefusedLine(line.location, Problem(_KEY_TAKEN, message, f"{line.type}.externalKey", hint)))

    def _refer_to_stream(self, text: str) -> dict[str, Any]:
        """Return the reference to a stream, given by its ID or its key."""
        reference = parse_reference(text)
        return {"id": reference.id} if reference.id else {"key": text, **self._ownership}

    @property
    def _ownership(self) -> dict[str, str]:
        """The owner and the domain of what is created, if they were given."""
        return {name: value for name, value in (("owner", self.owner), ("domain", self.domain)) if value}

    async def _create_stream(self, line: EventLine) -> None:
        """Create the stream of a line under its name. An existing one keeps the name that it has."""
        stream_input = {"externalKey": line.stream, "name": line.stream_name, **self._ownership}
        response = await self._send(STREAM_MUTATION, stream_input)
        if isinstance(response, Refusal) and any(problem.code != "STREAM_EXISTS" for problem in response.problems):
            if response.problems[0].place != "name":
                raise ImportAbortedError(response)
            # The events create the stream, with its key as its name.
            self._report_refused(RefusedLine(line.location, replace(response.problems[0], place="title")))
        self._named_streams.add(line.stream)

    # Requests

    async def _send(self, document: str, input_: Mapping[str, Any]) -> dict[str, Any] | Refusal:
        response = await self.client.execute(document, input=input_)
        if isinstance(response, dict):
            result: dict[str, Any] = response["answer"]
            refusal = parse_refusal(result)
        else:
            refusal = response
        if refusal and _concerns_all_lines(refusal):
            raise ImportAbortedError(refusal)
        return refusal or result

    def _advance_to(self, position: int) -> None:
        self.position = self.counts.position = max(self.position, position)

    def _report_refused(self, line: RefusedLine) -> None:
        self.counts.refused_lines += 1
        self.on_refused(line)
        if self.strict:
            problem = Problem("STRICT", "the import was aborted at the first refused line")
            raise ImportAbortedError(Refusal(Reason.INVALID, (problem,)))


def _concerns_all_lines(refusal: Refusal) -> bool:
    """Return whether the server is unavailable or refuses the tenant, so that every further line would be refused."""
    return refusal.reason is Reason.UNAVAILABLE or refusal.problems[0].place == "tenant"


async def wait_for_memories(client: GraphQLClient, position: int) -> Refusal | None:
    """Wait until all events up to `position` are consolidated into memories that can be searched. Return a refusal if
    that will not happen by itself."""
    query = CONSOLIDATION_QUERY
    while isinstance(response := await client.execute(query, position=position), Refusal):
        if response.problems[0].code == PARTITION_REQUIRED and query != PARTITIONS_QUERY:
            query = PARTITIONS_QUERY
        elif not response.is_temporary:
            return response
        await asyncio.sleep(POLL_SECONDS)
    return None


def _items_mutation(lines: Sequence[ItemLine]) -> str:
    """Return a GraphQL document that creates these items."""
    mutations = [ITEM_TYPES[line.type].mutation for line in lines]
    parameters = ", ".join(
        f"$i{index}: {mutation[0].upper()}{mutation[1:]}Input!" for index, mutation in enumerate(mutations)
    )
    fields = (
        f"a{index}: {mutation}(input: $i{index}) {{ {ERROR_FIELDS} ... on Receipt {{ position }} }}"
        for index, mutation in enumerate(mutations)
    )
    return f"mutation ({parameters}) {{ {' '.join(fields)} }}"


def _item_input(line: ItemLine) -> Mapping[str, Any]:
    """Return an item as input. Lines name other items by text: an ID, or the external key of a goal or task."""
    references: dict[str, Any] = {}
    if isinstance(goal := line.item.get("partOf"), str):
        references["partOf"] = _to_reference(goal)
    if isinstance(items := line.item.get("dependsOn"), list):
        references["dependsOn"] = [_to_reference(item) for item in items]
    if isinstance(status := line.item.get("status"), str):
        references["status"] = status.upper()
    return {**line.item, **references}


def _to_reference(text: str) -> Mapping[str, Any]:
    return parse_reference(text).model_dump(exclude_none=True)


def _take_batch(lines: Sequence[EventLine], max_events: int) -> Sequence[EventLine]:
    """Return as many lines as fit into one command, but at least one."""
    size = 0
    for index, line in enumerate(lines[:max_events]):
        size += line.size
        if size > BATCH_BYTES and index:
            return lines[:index]
    return lines[:max_events]


def _event_inputs(batch: Sequence[EventLine]) -> list[Mapping[str, Any]]:
    """Return the events as inputs. Lines have `replyTo` as text: an ID, or a key in the same stream."""
    inputs: list[Mapping[str, Any]] = []
    for line in batch:
        reply_to = line.event.get("replyTo")
        if isinstance(reply_to, str):
            inputs.append({**line.event, "replyTo": _to_reference(reply_to)})
        else:
            inputs.append(line.event)
    return inputs


def _with_calls(line: EventLine) -> EventLine:
    """Return a line as a tenant that reads calls gets it."""
    fields = line.call_form() if line.call_form else {}
    size = line.size + len(fields.get("payload", ""))
    other_form = None if line.is_call else line.event
    return replace(line, event={**line.event, **fields}, size=size, call_form=None, other_form=other_form)


def _has_other_form(line: EventLine) -> bool:
    return bool(line.other_form or line.earlier_content or line.call_form)


def _to_other_form(line: EventLine) -> EventLine:
    """Return the next form in which another import may have recorded a line whose key is taken."""
    if line.other_form:
        return replace(line, event=line.other_form, other_form=None)
    if line.earlier_content:
        return _with_earlier_content(line)
    return replace(_with_calls(line), other_form=None)


def _with_earlier_content(line: EventLine) -> EventLine:
    """Return a line with its `earlier_content`. Its key is taken, so the server only compares it."""
    event = {**line.event, "content": line.earlier_content or line.event["content"]}
    if line.earlier_content and event.get("role") == documents.DOCUMENT_ROLE:  # Such notes are stored without one.
        del event["role"]
    return replace(line, event=event, earlier_content="")


def _to_refused_line(line: EventLine, problem: Problem) -> RefusedLine:
    return RefusedLine(line.location, replace(problem, place=to_line_field(problem.place)))
