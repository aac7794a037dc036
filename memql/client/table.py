"""The rows of a query, for programs, data frames and notebooks."""

import html
import json
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, date, datetime, time, timedelta
from typing import Any, overload

from .core.runtime import to_date, to_datetime, to_time
from .typed_times import format_time, restore_times

Row = dict[str, Any]

SHOWN_ROWS, SHOWN_CHARACTERS = 20, 80
"""How much of a table, and of each of its values, a notebook or a terminal shows."""
_PARSERS: Mapping[str, Callable[[Any], Any]] = {
    "datetime": to_datetime, "localdatetime": to_datetime, "date": to_date, "time": to_time, "localtime": to_time,
    "float": float,
}  # fmt: skip


class Table(Sequence[Row]):
    """The result of a query: a sequence of dicts. Times have their types, nodes and relations are dicts.

    >>> for row in db.query("MATCH (f:Fact) RETURN f.text AS text"):
    ...     print(row["text"])
    """

    def __init__(
        self, types: Mapping[str, str], rows: Iterable[Row], notices: Iterable[str] = (), plan: str | None = None
    ) -> None:
        self.types = dict(types)
        """The MemQL type of each column."""
        self.notices = tuple(notices)
        """Notes of the server, such as why a pattern can't match."""
        self.plan = plan
        """The plan as text, for EXPLAIN and PROFILE."""
        self._rows = list(rows)

    @classmethod
    def parse(cls, result: Mapping[str, Any]) -> Table:
        types = _read_types(result)
        times = result["timeTypes"]
        rows = (_parse_row(types, values, times.get(str(index))) for index, values in enumerate(result["rows"]))
        return cls(types, rows, result["notices"], result.get("plan"))

    @property
    def columns(self) -> list[str]:
        return list(self.types)

    def __len__(self) -> int:
        return len(self._rows)

    @overload
    def __getitem__(self, index: int) -> Row: ...
    @overload
    def __getitem__(self, index: slice) -> list[Row]: ...
    def __getitem__(self, index: int | slice) -> Row | list[Row]:
        return self._rows[index]

    def to_pandas(self) -> Any:
        """Return a `pandas.DataFrame`. As in the other data frames, times are in UTC."""
        import pandas

        return pandas.DataFrame(self._to_columns())

    def to_arrow(self) -> Any:
        """Return a `pyarrow.Table`. A column whose values have no common type has them as JSON."""
        import pyarrow

        arrays = {}
        for name, values in self._to_columns().items():
            try:
                arrays[name] = pyarrow.array(_prepare_column(values))
            except pyarrow.ArrowException, OverflowError:
                arrays[name] = pyarrow.array(_to_json(values))
        return pyarrow.table(arrays)

    def to_polars(self) -> Any:
        """Return a `polars.DataFrame`. A column whose values have no common type has them as JSON."""
        import polars

        series = []
        for name, values in self._to_columns().items():
            try:
                series.append(polars.Series(name, _prepare_column(values)))
            except TypeError, OverflowError, polars.exceptions.PolarsError:
                series.append(polars.Series(name, _to_json(values)))
        return polars.DataFrame(series)

    def to_networkx(self, source: str | None = None, target: str | None = None) -> Any:
        """Return a `networkx.MultiDiGraph` of the nodes, relations and paths in the rows, by their IDs and with their
        properties. With the names of the columns `source` and `target`, each row is an edge instead, and has the other
        columns as attributes.

        >>> db.query_all("MATCH (a:Airport)-[r:ROUTE]->(b) RETURN a, r, b").to_networkx()
        >>> db.query_all("MATCH (a)-[r:ROUTE]->(b) RETURN a.code AS a, b.code AS b, r.km AS km").to_networkx("a", "b")
        """
        import networkx

        graph = networkx.MultiDiGraph()
        if source is None and target is None:
            _add_elements(graph, [list(row.values()) for row in self._rows])
            if self._rows and not graph:
                raise ValueError("the rows have no nodes, relations or paths: name the columns `source` and `target`")
            return graph
        if source not in self.types or target not in self.types:
            raise ValueError(f"`source` and `target` must be two of the columns: {', '.join(self.types)}")
        for row in self._rows:
            ends = [row[source], row[target]]
            _add_elements(graph, ends)
            ends = [end["id"] if _is_element(end) else end for end in ends if end is not None]
            graph.add_nodes_from(ends)
            if len(ends) == 2:  # After OPTIONAL MATCH, a row may have a node alone.
                graph.add_edges_from([(*ends, {name: row[name] for name in row if name not in (source, target)})])
        return graph

    def _to_columns(self) -> dict[str, list[Any]]:
        return {name: [_to_utc(row[name]) for row in self._rows] for name in self.types}

    def _to_cells(self) -> list[list[str]]:
        rows = (row.values() for row in self._rows[:SHOWN_ROWS])
        return [[_to_cell(value) for value in values] for values in (self.types, *rows)]

    def _describe(self) -> list[str]:
        count = f"{SHOWN_ROWS} of {len(self):,} rows" if len(self) > SHOWN_ROWS else f"{len(self)} rows"
        return ["1 row" if len(self) == 1 else count, *map(_to_printable, self.notices)]

    def _list_plan_lines(self) -> list[str]:
        return list(map(_to_printable, (self.plan or "").splitlines()))

    def __repr__(self) -> str:
        cells = self._to_cells()
        widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
        lines = ("  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in cells)
        return "\n".join([*lines, *self._describe(), *self._list_plan_lines()])

    def _repr_html_(self) -> str:
        # Notebooks would read what stands between dollar signs as a formula, unless it has this class.
        head, *rows = ([html.escape(cell) for cell in row] for row in self._to_cells())
        header = "".join(f"<th>{cell}</th>" for cell in head)
        body = "".join("<tr>" + "".join(f"<td>{cell}</td>" for cell in row) + "</tr>" for row in rows)
        notes = "".join(f"<p>{html.escape(line)}</p>" for line in self._describe())
        if self.plan:
            notes += "<pre>" + html.escape("\n".join(self._list_plan_lines())) + "</pre>"
        table = f"<table><thead><tr>{header}</tr></thead><tbody>{body}</tbody></table>"
        return f'<div class="tex2jax_ignore mathjax_ignore">{table}{notes}</div>'


class LiveTable(Table):
    """The current rows of a live query, and how they differ from those before. At first, all rows are `added`."""

    def __init__(
        self, types: Mapping[str, str], rows: Mapping[str, Row], previous: Mapping[str, Row], notices: Iterable[str]
    ) -> None:
        super().__init__(types, rows.values(), notices)
        self._by_key = rows
        self.added = [row for key, row in rows.items() if key not in previous]
        self.changed = [row for key, row in rows.items() if previous.get(key, row) != row]
        self.removed = [row for key, row in previous.items() if key not in rows]

    def apply(self, message: Mapping[str, Any]) -> LiveTable:
        """Return the table after a `LiveSnapshot` or a `LiveDelta`."""
        if "rows" in message:
            types = _read_types(message)
            rows = {each["key"]: _parse_row(types, each["row"], each["timeTypes"]) for each in message["rows"]}
            return LiveTable(types, rows, self._by_key, message["notices"])
        entries = [*message["added"], *message["changed"]]
        placed = sorted((each["place"], each["key"]) for each in entries if each["place"] is not None)
        rows = {
            **self._by_key,
            **{each["key"]: _parse_row(self.types, each["row"], each["timeTypes"]) for each in entries},
        }
        left_out = {*message["removed"], *(key for _, key in placed)}
        keys = [key for key in rows if key not in left_out]
        for place, key in placed:
            keys.insert(place, key)
        return LiveTable(self.types, {key: rows[key] for key in keys}, self._by_key, self.notices)


def _is_element(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("id"), str) and "kind" in value


def _add_elements(graph: Any, value: Any) -> None:
    """Add the nodes and relations within a value to a graph of networkx."""
    if _is_element(value):
        # A node may have properties with the names of a relation's fields, but no ID of one.
        is_relation = value["id"].startswith("rel_") and "source" in value
        fields = ("id", "source", "target") if is_relation else ("id",)
        attributes = {name: each for name, each in value.items() if name not in fields}
        if isinstance(attributes.get("properties"), dict):
            attributes |= attributes.pop("properties")
        if is_relation:
            graph.add_edges_from([(value["source"], value["target"], value["id"], attributes)])
        else:
            graph.add_nodes_from([(value["id"], attributes)])
    elif isinstance(value, list | dict):
        for member in value.values() if isinstance(value, dict) else value:
            _add_elements(graph, member)


def _read_types(result: Mapping[str, Any]) -> dict[str, str]:
    return {column["name"]: column["type"] for column in result["columns"]}


def _parse_row(types: Mapping[str, str], values: Sequence[Any], times: Mapping[str, Any] | None) -> Row:
    parsed = [_parse_value(type_name, value) for type_name, value in zip(types.values(), values, strict=True)]
    return dict(zip(types, restore_times(parsed, times), strict=True))


def _parse_value(type_name: str, value: Any) -> Any:
    if type_name.endswith("[]") and isinstance(value, list):
        return [_parse_value(type_name.removesuffix("[]"), each) for each in value]
    return _PARSERS[type_name](value) if type_name in _PARSERS and value is not None else value


def _to_utc(value: Any) -> Any:
    return value.astimezone(UTC) if isinstance(value, datetime) and value.tzinfo else value


def _prepare_column(values: list[Any]) -> list[Any]:
    """Return the values for Arrow or Polars. These would cut a datetime among dates, or take a number for a date."""
    return _to_json(values) if _has_mixed_times(values) else _with_all_keys(values)


def _has_mixed_times(values: Sequence[Any]) -> bool:
    """Return whether a time is among values of another type, also in lists or under one key of dicts."""
    forms = {(type(value), getattr(value, "tzinfo", None) is None) for value in values if value is not None}
    if len(forms) > 1 and any(issubclass(type_, date | time | timedelta) for type_, _ in forms):
        return True

    members: defaultdict[str | None, list[Any]] = defaultdict(list)
    for value in values:
        if isinstance(value, list):
            members[None] += value
        elif isinstance(value, dict):
            for key, member in value.items():
                members[key].append(member)
    return any(map(_has_mixed_times, members.values()))


def _with_all_keys(values: list[Any]) -> list[Any]:
    """Give all dicts the same keys: a library that takes them from the first one would drop the others."""
    keys = dict.fromkeys(key for value in values if isinstance(value, dict) for key in value)
    return [keys | value if isinstance(value, dict) else value for value in values]


def _to_json(values: Iterable[Any]) -> list[str | None]:
    return [None if value is None else json.dumps(value, ensure_ascii=False, default=format_time) for value in values]


def _to_cell(value: Any) -> str:
    text = _to_printable("" if value is None else str(value))
    return text if len(text) <= SHOWN_CHARACTERS else text[: SHOWN_CHARACTERS - 1] + "…"


def _to_printable(text: str) -> str:
    return "".join(character if character.isprintable() else " " for character in text)
