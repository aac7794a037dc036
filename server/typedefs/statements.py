"""What the text of a `@cypher` statement tells without a tenant. An invalid one is left as it is, for the checks."""

from collections.abc import Mapping

from memql import ir
from memql.binder.names import required_labels
from memql.catalog.catalog import Catalog
from memql.compiler import compile_query
from memql.errors import Refusal, Span
from memql.ir import updates
from memql.ir.visitor import walk_ir
from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.traversal import walk_syntax

_COLUMN = "_value"


def name_column(text: str) -> tuple[str, str]:
    """Return the statement with a name for its first column, and that name. Version 3 of `@neo4j/graphql` needs none.

    >>> name_column("MATCH (n) RETURN count(n) LIMIT 1")
    ('MATCH (n) RETURN count(n) AS _value LIMIT 1', '_value')
    """
    statement = parse_statement(text)
    if isinstance(statement, Refusal):
        return text, ""
    column = ""
    for part in reversed(statement.query.parts):
        clause = part.clauses[-1]
        if not (isinstance(clause, ast.Return) and clause.projection.items):
            continue
        item = clause.projection.items[0]
        name = item.alias or item.expression
        # A subquery can't return a variable under the name by which it was imported.
        if isinstance(name, ast.Name) and (item.alias or name.name != "this"):
            column = name.name
        else:
            column = _COLUMN
            text = f"{text[: _end(item.span)]} AS {column}{text[_end(item.span) :]}"
    return text, column


def rename_labels(text: str, new_labels: Mapping[str, str]) -> str:
    """Return the statement with other labels.

    >>> rename_labels("MATCH (e:Event {name: 'Event'})-[:Event]->(:`Event`) RETURN e", {"Event": "MyEvent"})
    "MATCH (e:MyEvent {name: 'Event'})-[:Event]->(:MyEvent) RETURN e"
    """
    if not any(label in text for label in new_labels):
        return text
    expressions = tuple(getattr(node, "labels", None) for node in walk_syntax(parse_statement(text)))
    labels = [node for node in walk_syntax(expressions) if isinstance(node, ast.Label) and node.name in new_labels]
    for label in sorted(labels, key=lambda label: label.span.start, reverse=True):
        text = text[: label.span.start] + new_labels[label.name] + text[_end(label.span) :]
    return text


def _end(span: Span) -> int:
    return span.start + span.length


def returns_maps(text: str, column: str | None) -> bool | None:
    """Return whether a column, by default the first, has maps or lists of maps; None if only its rows would tell."""
    for query in (text, f"MATCH (this) {text}"):
        compiled = compile_query(query, Catalog(open=True))
        for variable in () if isinstance(compiled, Refusal) else compiled.columns:
            if column in (None, variable.name):
                type_ = variable.type.member or variable.type
                return {"map": True, "node": False}.get(type_.name)
    return None


def list_written_labels(query: ir.Query) -> set[str]:
    """Return the labels of the nodes that a statement plainly creates, changes or deletes. It may write others too."""
    labels: set[str] = set()
    targets: list[ir.Expression] = []
    for part in walk_ir(query):
        match part:
            case updates.Create():
                nodes = (node for node in walk_ir(part) if isinstance(node, updates.NodeTemplate))
                labels.update(label for node in nodes for label in (node.kind, *node.labels))
            case updates.SetProperties() | updates.SetLabels():
                targets.append(part.target)
            case updates.Delete():
                targets += part.targets

    variables = {target.variable for target in targets if isinstance(target, ir.Local)}
    for part in walk_ir(query):
        if isinstance(part, ir.LabelTest) and isinstance(part.operand, ir.Local) and part.operand.variable in variables:
            labels.update(required_labels(part.labels) or ())
    return labels
