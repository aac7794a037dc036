"""The text of every statement that the graph store runs, and the conversion of values to its types.

Statements are built from constants and from names that the catalog has validated, always quoted with backticks. User
input is passed as parameters or Arrow columns, never in the text. This module does no I/O: `projection.py` runs the
statements.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime

from memql.catalog.kinds import Property
from memql.types.values import INT64, Value, check_text, micros

SCHEMA = 6
"""Schema version of the store. Increase it when stores written by earlier code must not be read any more."""

NODE_COLUMNS = {
    "id": "STRING",
    "root": "INT64",
    "dense": "INT64",
    "kind": "STRING",
    "labels": "STRING[]",
    "erased": "BOOL",
    "retired": "BOOL",
}
"""Fixed columns of each node, besides its properties. `root` is the dense id of the identity and `dense` that of its
current version. `erased` is true if the content was erased before it was written here, or has been since. `retired`
is true if the item was forgotten or replaced."""

DEDICATED_TABLES = frozenset(
    {"DERIVED_FROM", "MENTIONS", "ABOUT", "FOLLOWS", "SIMILAR_TO", "SUPERSEDES", "PART_OF", "DEPENDS_ON"}
)
SHARED_TABLE = "Related"
"""The table of all other kinds of relation: each table costs some 4 MB on disk, however few rows it has."""
TABLES = (*sorted(DEDICATED_TABLES), SHARED_TABLE)
"""Every file has all of them, so that a statement doesn't depend on the data. An empty table takes no space."""

# Times are stored as integers of microseconds or days rather than as TIMESTAMP or DATE: the engines drop the time zone
# of a parameter, and MemQL itself defines which values can be compared.
_ENGINE_TYPES = {
    "boolean": "BOOL",
    "integer": "INT64",
    "float": "DOUBLE",
    "string": "STRING",
    "date": "INT64",
    "datetime": "INT64",
}
# Kùzu's compression turns the minimum integer into 0 at a checkpoint, so the next integer is stored instead.
_MIN_INTEGER = -(2**63) + 1
_EPOCH_DAY = date(1970, 1, 1).toordinal()

BEGIN = "BEGIN TRANSACTION"
BEGIN_READ = "BEGIN TRANSACTION READ ONLY"
COMMIT = "COMMIT"
CHECKPOINT = "CHECKPOINT"
CLOSE_WITHOUT_CHECKPOINT = "CALL force_checkpoint_on_close=false"

CREATE_META = "CREATE NODE TABLE Meta(id STRING PRIMARY KEY, declarations STRING)"
START_META = "CREATE (:Meta {id: 'meta', declarations: '[]'})"
READ_META = "MATCH (m:Meta {id: 'meta'}) RETURN m.declarations"
WRITE_META = "MATCH (m:Meta {id: 'meta'}) SET m.declarations = $declarations"

LIST_COLUMNS = "CALL table_info('Node') RETURN name"


def quote(name: str) -> str:
    assert "`" not in name
    return f"`{name}`"


def column_name(name: str, type_name: str) -> str:
    """Return the column name of a property: name and type, because two kinds may use one name with different types.

    The engines treat `dueAt` and `dueat` as the same column, so a capital is marked: `due$At:datetime`.
    """
    return re.sub("[A-Z]", r"$\g<0>", name) + ":" + type_name


def property_of(column: str) -> tuple[str, str]:
    """Return name and type of the property that is stored in a column."""
    name, _, type_name = column.rpartition(":")
    return name.replace("$", ""), type_name


def engine_type(column: str) -> str:
    """Return the engine's type of a property column."""
    return _ENGINE_TYPES[property_of(column)[1]]


def to_engine_value(value: Value, type_name: str) -> bool | int | float | str | None:
    """Return the value as a column of that type stores it; None if it is null or of another type."""
    match type_name, value:
        case "datetime", datetime():
            return micros(value)
        case "date", date() if not isinstance(value, datetime):
            return value.toordinal() - _EPOCH_DAY
        case "boolean", bool():
            return value
        case (("integer" | "float"), bool()):
            return None
        case "integer", int():
            return max(value, _MIN_INTEGER)
        case "float", int() | float():
            return float(value)
        case "string", str():
            return value
    return None


def columns_of(properties: Iterable[Property]) -> dict[str, Property]:
    return {column_name(definition.name, definition.type): definition for definition in properties}


def table_of(kind: str) -> str:
    return kind if kind in DEDICATED_TABLES else SHARED_TABLE


# Tables and columns


def create_node_table(columns: Iterable[str]) -> str:
    fixed = [f"{name} {type_name}" for name, type_name in NODE_COLUMNS.items()]
    fixed[0] += " PRIMARY KEY"
    properties = [f"{quote(name)} {engine_type(name)}" for name in columns]
    return f"CREATE NODE TABLE Node({', '.join(fixed + properties)})"


def add_column(name: str) -> str:
    return f"ALTER TABLE Node ADD {quote(name)} {engine_type(name)}"


def create_relation_table(table: str) -> str:
    kind = ", kind STRING" if table == SHARED_TABLE else ""
    return f"CREATE REL TABLE {quote(table)}(FROM Node TO Node, root INT64, row INT64, weight DOUBLE{kind})"


# Nodes. Parameters are named by index, `$p0`, because a column name is no valid parameter name.


def create_node(columns: Sequence[str]) -> str:
    """Create one node from parameters: the fixed columns by name, then `$p0`, … for the columns that have a value."""
    fixed = [f"{name}: ${name}" for name in NODE_COLUMNS]
    properties = [f"{quote(name)}: $p{index}" for index, name in enumerate(columns)]
    return f"CREATE (:Node {{{', '.join(fixed + properties)}}})"


def load_nodes(columns: Sequence[str]) -> str:
    """Create many nodes from the Arrow table `$rows`, whose columns have the same names as the store's."""
    pairs = ", ".join(f"{quote(name)}: {quote(name)}" for name in (*NODE_COLUMNS, *columns))
    return f"LOAD FROM $rows CREATE (:Node {{{pairs}}})"


def copy_nodes(columns: Sequence[str]) -> str:
    """Create nodes by bulk copy: half the cost for tens of thousands of nodes, but it writes to the store's file
    immediately."""
    return f"COPY Node({', '.join(map(quote, (*NODE_COLUMNS, *columns)))}) FROM $rows"


def update_node(columns: Sequence[str], null_columns: Sequence[str], *, erased: bool) -> str:
    """Write a new version of the node `$id`. Null values are written as NULL literals: a null parameter can crash the
    process."""
    assignments = [f"n.{quote(name)} = $p{index}" for index, name in enumerate(columns)]
    assignments += [f"n.{quote(name)} = NULL" for name in null_columns]
    # A version without content does not reset `erased`: the content of an earlier version is still in the file.
    assignments += [] if erased else ["n.erased = false"]
    fixed = ["n.dense = $dense", "n.labels = $labels", "n.retired = $retired"]
    return f"MATCH (n:Node {{id: $id}}) SET {', '.join(fixed + assignments)}"


def load_node_updates(columns: Sequence[str]) -> str:
    """Write new versions of many nodes from the Arrow table `$rows` (`c_id`, `c_dense`, `c_labels`, `c_erased`,
    `c_retired`, `c0`, …).

    Unlike `UNWIND … MATCH … SET` this is planned as one scan: 6 ms for a thousand rows instead of 430.
    """
    fixed = ["n.dense = c_dense", "n.labels = c_labels", "n.erased = n.erased AND c_erased", "n.retired = c_retired"]
    assignments = [f"n.{quote(name)} = c{index}" for index, name in enumerate(columns)]
    return f"LOAD FROM $rows MATCH (n:Node) WHERE n.id = c_id SET {', '.join(fixed + assignments)}"


def load_values(column: str) -> str:
    """Set one column of the nodes in the Arrow table `$rows` (`c_id`, `c0`)."""
    return f"LOAD FROM $rows MATCH (n:Node) WHERE n.id = c_id SET n.{quote(column)} = c0"


def read_many_values(columns: Sequence[str]) -> str:
    """Return the ids and these columns of the nodes in the Arrow table `$rows` (`c_id`)."""
    names = ", ".join(f"n.{quote(name)}" for name in ("id", *columns))
    return f"LOAD FROM $rows MATCH (n:Node) WHERE n.id = c_id RETURN {names}"


def read_values(columns: Sequence[str]) -> str:
    """Return these columns of the node `$id`."""
    return f"MATCH (n:Node {{id: $id}}) RETURN {', '.join(f'n.{quote(name)}' for name in columns)}"


READ_ERASED = "MATCH (n:Node {id: $id}) RETURN n.erased, n.dense"
RETIRE_NODE = "MATCH (n:Node {id: $id}) SET n.retired = true"
LOAD_RETIREMENTS = "LOAD FROM $rows MATCH (n:Node) WHERE n.id = c_id SET n.retired = true"


def erase_node(columns: Iterable[str]) -> str:
    return f"MATCH (n:Node {{id: $id}}) {_set_erased(columns)}"


def load_erasures(columns: Iterable[str]) -> str:
    """Erase the nodes in the Arrow table `$rows` (`c_id`)."""
    return f"LOAD FROM $rows MATCH (n:Node) WHERE n.id = c_id {_set_erased(columns)}"


def _set_erased(columns: Iterable[str]) -> str:
    assignments = "".join(f", n.{quote(name)} = NULL" for name in columns)
    return f"SET n.erased = true, n.labels = CAST([] AS STRING[]){assignments}"


# Relations


def create_relation(table: str) -> str:
    """Create one relation. Returns its root, or no row if one of its ends does not exist."""
    kind = ", kind: $kind" if table == SHARED_TABLE else ""
    return (
        "MATCH (a:Node {id: $source}), (b:Node {id: $target}) "
        f"CREATE (a)-[r:{quote(table)} {{root: $root, row: $row, weight: $weight{kind}}}]->(b) RETURN r.root"
    )


def copy_relations(table: str) -> str:
    """Create many relations from the Arrow table `$rows`: ids of the ends first, then the columns of the table in
    order."""
    return f"COPY {quote(table)} FROM $rows"


def update_relation(table: str) -> str:
    return (
        f"MATCH (:Node {{id: $source}})-[r:{quote(table)}]->(:Node {{id: $target}}) WHERE r.root = $root "
        "SET r.row = $row, r.weight = $weight RETURN r.root"
    )


# Reads


LAST_ROOT = "MATCH (n:Node) RETURN n.root ORDER BY n.root DESC LIMIT 1"


def count_values(columns: Sequence[str]) -> str:
    """Return the number of nodes, then that of the values in each of the columns."""
    return "MATCH (n:Node) RETURN count(*)" + "".join(f", count(n.{quote(name)})" for name in columns)


def _has_root(variable: str, roots: range) -> str:
    # Kùzu skips groups of rows by their least and greatest value only for literals, not for parameters.
    return f"{variable}.root >= {roots.start} AND {variable}.root < {roots.stop}"


def read_nodes(columns: Sequence[str], roots: range) -> str:
    """Return the nodes with these roots."""
    names = ", ".join(f"n.{quote(name)}" for name in (*NODE_COLUMNS, *columns))
    return f"MATCH (n:Node) WHERE {_has_root('n', roots)} RETURN {names}"


def first_relation(table: str) -> str:
    return f"MATCH (:Node)-[r:{quote(table)}]->(:Node) RETURN r.root LIMIT 1"


def read_relations(table: str, roots: range) -> str:
    """Return the relations from the nodes with these roots: the roots of their ends, then the columns of the table
    in order."""
    kind = ", r.kind" if table == SHARED_TABLE else ""
    return (
        f"MATCH (a:Node)-[r:{quote(table)}]->(b:Node) WHERE {_has_root('a', roots)} "
        f"RETURN a.root, b.root, r.root, r.row, r.weight{kind}"
    )


_READ_STATEMENT = re.compile(r"\s*(MATCH|OPTIONAL\s+MATCH|UNWIND|WITH|RETURN)\b", re.IGNORECASE)
_FORBIDDEN_TOKEN = re.compile(r"""['";]|//|/\*""")


def statement_problem(statement: str, parameters: Mapping[str, object]) -> str | None:
    """Return why the statement must not be run as a read; None if it may. Statements are generated, so a problem is a
    bug."""
    if not _READ_STATEMENT.match(statement):
        return "only statements that read may be run"
    if token := _FORBIDDEN_TOKEN.search(statement):
        # A second statement, or a value in the text, cannot be written without one of these.
        return f"a statement may not contain {token[0]}: pass one statement, and its values as parameters"
    for name, value in parameters.items():
        if problem := _parameter_problem(value):
            return f"the parameter {name} {problem}"
    return None


def _parameter_problem(value: object) -> str | None:
    match value:
        case None:
            return "is null, or contains a null: that can crash the process"
        case bool() | float():
            return None
        case int():
            return None if value in INT64 else "does not fit in 64 bits"
        case str():
            return "is not valid text" if check_text(value) else None
        case list() | tuple():
            return next(filter(None, map(_parameter_problem, value)), None)
        case dict():
            return next(filter(None, map(_parameter_problem, value.values())), None)
    return f"is a {type(value).__name__}, which the store does not support"
