"""Compare the nodes that a chat has filled with its right records."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

Record = Mapping[str, Any]
"""It has an `id`, a `type`, and the acceptable forms of its `values` and of its `optional` ones."""


class Node(NamedTuple):
    """`values` has the ID of the other node for a relation."""

    id: str
    type: str
    values: Mapping[str, Any]


class Verdict(NamedTuple):
    """A value that is `right`, `missing` or `wrong`. A wrong one in the place of a right one has both of the last."""

    outcome: str
    subject: str
    field: str
    value: object


def judge(nodes: Sequence[Node], records: Sequence[Record]) -> Iterator[Verdict]:
    """Yield a verdict for each stored value, and for each right one that isn't stored. All values of a duplicate are
    wrong. Each member of a list is a value."""
    matches = _match(nodes, records)
    record_ids = {node_id: record["id"] for node_id, record in matches.items()}

    for node in nodes:
        yield from _compare(node, matches.get(node.id, {}), record_ids)
    for record in records:
        if record["id"] not in record_ids.values():
            yield from _compare(Node("", record["type"], {}), record, {})


def _match(nodes: Sequence[Node], records: Sequence[Record]) -> dict[str, Record]:
    """Give each record the node with most of its values, among those that have a word of its name."""
    pairs = [
        (sum(verdict.outcome == "right" for verdict in _compare(node, record, {})), node.id, number)
        for number, record in enumerate(records)
        for node in nodes
        if node.type == record["type"]
        if _list_words(node.values["name"]) & _list_words(" ".join(record["values"]["name"]))
    ]
    matches: dict[str, Record] = {}
    for _, node_id, number in sorted(pairs, reverse=True):
        if node_id not in matches and records[number] not in matches.values():
            matches[node_id] = records[number]
    return matches


def _compare(node: Node, record: Record, record_ids: Mapping[str, str]) -> Iterator[Verdict]:
    subject = str(node.values.get("name") or record["values"]["name"][0])
    wanted = list(_list_forms(record.get("values", {})))
    optional = list(_list_forms(record.get("optional", {})))

    for field, stored in node.values.items():
        for value in stored if isinstance(stored, list) else [stored]:
            form = _normalize(record_ids.get(value, value))
            if entry := next((each for each in wanted if each[0] == field and form in each[1]), None):
                wanted.remove(entry)
                yield Verdict("right", subject, field, value)
            elif not any(name == field and form in forms for name, forms in optional):
                yield Verdict("wrong", subject, field, record_ids.get(value, value))
    yield from (Verdict("missing", subject, field, forms[0]) for field, forms in wanted)


def _list_forms(values: Mapping[str, Any]) -> Iterator[tuple[str, list[object]]]:
    """Yield the field and the acceptable forms of each value."""
    for field, forms in values.items():
        for member in forms if isinstance(forms[0], list) else [forms]:
            yield field, [_normalize(form) for form in member]


def _normalize(value: object) -> object:
    return value if isinstance(value, int | float) else "".join(filter(str.isalnum, str(value).casefold()))


def _list_words(name: object) -> set[str]:
    return set(str(name).casefold().split())
