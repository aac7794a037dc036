"""Read what other memory systems have stored: the records of mem0, and the file of the MCP memory server."""

from collections.abc import Iterator

from server.auth.end_users import check_name
from server.importers.conversations import Conversation
from server.importers.fields import (
    Data,
    clean_name,
    convert_each,
    create_type_error,
    get_list,
    get_object,
    get_text,
    require_text,
)
from server.importers.json_objects import ObjectLine
from server.importers.jsonl import read_item
from server.importers.lines import Location, Notice, Record, Skipped
from server.importers.sources import ReadOptions, Source
from server.importers.times import format_timestamp

_MEM0_SCOPES = ("user_id", "agent_id", "app_id", "run_id")
_MCP_FIELDS = {"entities", "relations", "name", "entityType", "observations", "from", "to", "relationType"}


def read_mem0(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield a memory for each record of `get_all`. It belongs to its `user_id`, unless the import names an owner."""
    owners: set[str] = set()

    def read_record(record: Data, location: Location) -> Iterator[Record]:
        scopes = {name: value for name in _MEM0_SCOPES if (value := get_text(record, name))}
        owner = "" if options.owner else scopes.get("user_id", "")
        if owner and owner not in owners:
            owners.add(owner)
            yield from _check_owner(owner)
        memory = {
            "text": require_text(record, "memory"),
            "externalKey": get_text(record, "id"),
            "owner": owner,
            "author": get_text(record, "actor_id", "user_id"),
            "tags": get_list(record, "categories"),
            "validFrom": format_timestamp(record.get("created_at"), "created_at", None),
            "validTo": format_timestamp(record.get("expiration_date"), "expiration_date", None),
            "metadata": {**get_object(record, "metadata"), **scopes},
        }
        yield read_item("memory", {"memory": {name: value for name, value in memory.items() if value}}, location)

    def convert(line: ObjectLine) -> Iterator[Record]:
        if "memory" in line.data:
            yield from read_record(line.data, line.location)
            return
        field = next((name for name in ("results", "memories") if name in line.data), None)
        records = get_list(line.data, field) if field else [line.data]
        yield from convert_each(records, source.locate(line.location.line), "memory", read_record)
        if relations := get_list(line.data, "relations"):
            yield Skipped("relations of mem0's graph", len(relations))

    return source.convert_objects(options, convert)


def _check_owner(owner: str) -> Iterator[Notice]:
    try:
        check_name(owner)
    except ValueError as error:
        yield Notice(f"mem0's routes refuse the `user_id` {owner[:100]!r} ({error}); change it in the file")


def read_mcp_memory(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the entities, and their observations and relations as sentences in one stream for each entity.

    Consolidation links the sentences to the entities and finds the facts in them. The relations are not written as
    facts: their types are free text, and two of one type would end each other.
    """
    streams: dict[str, Conversation] = {}

    def create_sentence(name: str, text: str, location: Location) -> Record:
        stream = streams.setdefault(name, Conversation(f"mcp-memory:{name}", name))
        return stream.create_event(location, text, id_=stream.create_key(text))

    def read_node(node: Data, location: Location) -> Iterator[Record]:
        if "relationType" in node or node.get("type") == "relation":
            subject, verb, object_ = (_to_words(require_text(node, name)) for name in ("from", "relationType", "to"))
            yield create_sentence(subject, f"{subject} {verb.lower() if verb.isupper() else verb} {object_}.", location)
            return
        written_name = require_text(node, "name")
        name = _to_words(written_name)
        aliases = [written_name] if written_name != name else None
        entity = {"name": name, "category": get_text(node, "entityType") or None, "aliases": aliases}
        yield read_item("entity", {"entity": entity}, location)
        for observation in get_list(node, "observations"):
            if not isinstance(observation, str):
                yield from create_type_error("a list of texts", "observations").to_lines(location)
            else:
                yield create_sentence(name, observation.strip() and f"{name}: {observation}", location)

    def convert(line: ObjectLine) -> Iterator[Record]:
        if not line.data.keys() & _MCP_FIELDS and line.data.get("type") not in ("entity", "relation"):
            # Variants of the server mark their files, as with {"type": "_aim", "source": "mcp-knowledge-graph"}.
            return iter([Skipped("entries that are no entities or relations", text=str(line.data.get("type", "")))])
        if "entities" not in line.data:
            return read_node(line.data, line.location)
        nodes = get_list(line.data, "entities") + get_list(line.data, "relations")  # the result of `read_graph`
        return convert_each(nodes, source.locate(line.location.line), "entry", read_node)

    return source.convert_objects(options, convert)


def _to_words(name: str) -> str:
    return clean_name(name.replace("_", " ")) or name
