"""The statements of a sync. Those that write take a batch as `$rows`; `$owner` has the nodes of private types."""

from __future__ import annotations

import json
from collections.abc import Iterable

from .fields import Field, NodeType, Relation


def _quote(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def _node(variable: str, type_: NodeType, key: Field | None = None, value: str = "") -> str:
    properties = f" {{{_quote(key.property)}: {value}}}" if key else ""
    return f"({variable}:{_quote(type_.label)}{properties})"


def _restrict(variable: str, type_: NodeType) -> str:
    """An administrator also sees the private nodes of all users, which a table must leave alone."""
    return f"{variable}.domain = 'organization'" if type_.is_shared else f"{variable}.owner = {_name_owner(type_)}"


def _name_owner(type_: NodeType) -> str:
    return json.dumps(type_.team_owner, ensure_ascii=False) if type_.team_owner else "$owner"


def _step(relation: Relation) -> str:
    step = f"-[r:{_quote(relation.type)}]-"
    return f"{step}>" if relation.is_outgoing else f"<{step}"


def read_nodes(type_: NodeType, fields: Iterable[Field]) -> str:
    columns = ", ".join(f"n.{_quote(field.property)} AS c{number}" for number, field in enumerate(fields))
    return f"MATCH {_node('n', type_)} WHERE {_restrict('n', type_)} RETURN {columns}"


class Statements:
    """The statements for the nodes of one type, which they find by a key."""

    def __init__(self, type_: NodeType, key: Field) -> None:
        self._type = type_
        self._key = f"n.{_quote(key.property)}"
        self._any_node = _node("n", type_)
        self._condition = _restrict("n", type_)
        self._match_row = f"UNWIND $rows AS row MATCH {_node('n', type_, key, 'row.key')}"

    def read_links(self, relation: Relation) -> str:
        pattern = f"{self._any_node}{_step(relation)}{_node('t', relation.target)}"
        columns = f"{self._key} AS key, t.{_quote(relation.key.property)} AS target"
        return f"MATCH {pattern} {self._restrict_ends(relation)} RETURN {columns}"

    def find_former_nodes(self) -> str:
        condition = f"{self._key} IN $keys AND {self._condition}"
        return f"MATCH {self._any_node} WITH HISTORY WHERE {condition} RETURN DISTINCT id(n) AS id"

    def read_versions(self) -> str:
        is_deleted = f"n:{_quote(self._type.label)} AND retired_at(n) IS NOT NULL"
        columns = f"id, {self._key} AS key, {is_deleted} AS ended"
        return f"UNWIND $ids AS id MATCH (n) WITH HISTORY WHERE id(n) = id RETURN {columns} ORDER BY recorded_at(n), id"

    def create(self) -> str:
        values = [f"{name}: row.{name}" for name in (_quote(field.property) for field in self._type.properties)]
        values.append("domain: 'organization'" if self._type.is_shared else f"owner: {_name_owner(self._type)}")
        return f"UNWIND $rows AS row CREATE (:{_quote(self._type.label)} {{{', '.join(values)}}})"

    def update(self) -> str:
        return f"{self._match_row} WHERE {self._condition} SET n += row.changes"

    def delete(self) -> str:
        return f"{self._match_row} WHERE {self._condition} DETACH DELETE n"

    def link(self, relation: Relation) -> str:
        target = _node("t", relation.target, relation.key, "row.target")
        return f"{self._match_row}, {target} {self._restrict_ends(relation)} CREATE (n){_step(relation)}(t)"

    def unlink(self, relation: Relation) -> str:
        key = f"t.{_quote(relation.key.property)}"
        is_target = f"({key} = row.target OR {key} IS NULL AND row.target IS NULL)"
        match = f"{self._match_row}{_step(relation)}{_node('t', relation.target)}"
        return f"{match} {self._restrict_ends(relation)} AND {is_target} DELETE r"

    def _restrict_ends(self, relation: Relation) -> str:
        return f"WHERE {self._condition} AND {_restrict('t', relation.target)}"
