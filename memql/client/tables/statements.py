"""The statements of a sync. Those that write take a batch as `$rows`, and find stored nodes by their IDs.

In those that read, `$owner` has the nodes of private types, unless the table covers `all_owners`.
"""

import json
from collections.abc import Iterable, Sequence

from .fields import OWNER, Field, NodeType, Relation
from .rows import RESERVED_OWNERS


def _quote(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def _node(variable: str, type_: NodeType) -> str:
    return f"({variable}:{_quote(type_.label)})"


def _step(relation: Relation, properties: str = "") -> str:
    step = f"-[r:{_quote(relation.type)}{properties}]-"
    return f"{step}>" if relation.is_outgoing else f"<{step}"


def _list_columns(variable: str, fields: Iterable[Field]) -> list[str]:
    return [f"{variable}.{_quote(field.property)} AS c{number}" for number, field in enumerate(fields)]


def _list_keys(fields: Iterable[Field]) -> list[str]:
    return [f"{_quote(field.property)}: row.key{number}" for number, field in enumerate(fields)]


def _quote_team(type_: NodeType) -> str:
    return json.dumps(type_.team_owner, ensure_ascii=False)


def _restrict(variable: str, type_: NodeType, *, all_owners: bool = False) -> str:
    """An administrator also sees the private nodes of all users, which a table must leave alone."""
    if type_.is_shared:
        return f"{variable}.domain = 'organization'"
    if type_.team_owner:
        return f"{variable}.owner = {_quote_team(type_)}"
    if all_owners:
        return f"{variable}.domain <> 'organization' AND NOT {variable}.owner STARTS WITH '{RESERVED_OWNERS}'"
    return f"{variable}.owner = $owner"


# Reading


def read_nodes(type_: NodeType, fields: Iterable[Field], *, all_owners: bool) -> str:
    columns = ", ".join(["id(n) AS id", *_list_columns("n", fields)])
    return f"MATCH {_node('n', type_)} WHERE {_restrict('n', type_, all_owners=all_owners)} RETURN {columns}"


def read_links(type_: NodeType, relation: Relation, fields: Iterable[Field], *, all_owners: bool) -> str:
    """Read the relations between the covered nodes, and all others that occupy a field for a single node."""
    near = _restrict("n", type_, all_owners=all_owners)
    far = _restrict("t", relation.target, all_owners=all_owners)
    single_ends = [near] * relation.is_single + [far] * relation.is_exclusive
    condition = " OR ".join(single_ends) or f"{near} AND {far}"

    pattern = f"{_node('n', type_)}{_step(relation)}{_node('t', relation.target)}"
    columns = ", ".join(["id(r) AS id", "id(n) AS near", "id(t) AS far", *_list_columns("r", fields)])
    return f"MATCH {pattern} WHERE {condition} RETURN {columns}"


def find_former_nodes(type_: NodeType, key: Field, *, all_owners: bool) -> str:
    condition = f"n.{_quote(key.property)} IN $keys AND {_restrict('n', type_, all_owners=all_owners)}"
    return f"MATCH {_node('n', type_)} WITH HISTORY WHERE {condition} RETURN DISTINCT id(n) AS id"


def read_versions(type_: NodeType, fields: Iterable[Field]) -> str:
    is_deleted = f"n:{_quote(type_.label)} AND retired_at(n) IS NOT NULL"
    columns = ", ".join(["id", f"{is_deleted} AS ended", *_list_columns("n", fields)])
    return f"UNWIND $ids AS id MATCH (n) WITH HISTORY WHERE id(n) = id RETURN {columns} ORDER BY recorded_at(n), id"


# Writing. Nodes and relations are merged, so that two syncs at once create each only once.


def _match(**types: NodeType) -> str:
    """Bind each variable to the node with the ID that a row has under the same name."""
    # The planner looks an ID up only if it is in a variable.
    ids = ", ".join(f"row.{variable} AS {variable}_id" for variable in types)
    clauses = [f"UNWIND $rows AS row WITH row, {ids}"]
    for variable, type_ in types.items():
        # The home of a partitioned tenant refuses a pattern that may match a private node.
        restriction = "" if type_.is_private else f" AND {_restrict(variable, type_)}"
        clauses.append(f"MATCH {_node(variable, type_)} WHERE id({variable}) = {variable}_id{restriction}")
    return " ".join(clauses)


def create_nodes(type_: NodeType, key: Sequence[Field], *, returns_ids: bool) -> str:
    """`key` has `OWNER` if each row names one."""
    entries = _list_keys(key)
    if type_.is_shared:
        entries.append("domain: 'organization'")
    elif OWNER not in key:
        entries.append(f"owner: {_quote_team(type_) if type_.team_owner else '$owner'}")

    merge = f"MERGE (n:{_quote(type_.label)} {{{', '.join(entries)}}}) ON CREATE SET n += row.values"
    return f"UNWIND $rows AS row {merge}" + (" RETURN row.number AS number, id(n) AS id" if returns_ids else "")


def update_nodes(type_: NodeType) -> str:
    return f"{_match(n=type_)} SET n += row.values"


def delete_nodes(type_: NodeType) -> str:
    return f"{_match(n=type_)} DETACH DELETE n"


def create_links(type_: NodeType, relation: Relation, key: Sequence[Field] = ()) -> str:
    step = _step(relation, f" {{{', '.join(_list_keys(key))}}}" if key else "")
    assignment = " ON CREATE SET r += row.values" if relation.properties else ""
    return f"{_match(n=type_, t=relation.target)} MERGE (n){step}(t){assignment}"


def update_links(type_: NodeType, relation: Relation) -> str:
    return f"{_match_link(type_, relation)} SET r += row.values"


def delete_links(type_: NodeType, relation: Relation) -> str:
    return f"{_match_link(type_, relation)} DELETE r"


def _match_link(type_: NodeType, relation: Relation) -> str:
    return f"{_match(n=type_, t=relation.target)} MATCH (n){_step(relation)}(t) WHERE id(r) = row.r"
