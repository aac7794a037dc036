"""Draft the writes of a statement: turn the rows that were read into commands, one verb after the other.

All rows of a verb are processed before the next verb, so that a later verb can refer to what an earlier one creates.
Rows that say the same about the same item produce one command.
"""

from collections.abc import Sequence
from typing import Any

from engine.database.query.batch import Batch, LazyValues, Values, concat_batches
from engine.database.query.draft import Draft, create_item_command, find_ids, new_item_fields, parse_step, without_nulls
from engine.database.query.errors import limit_error, query_error
from engine.database.query.execution import QueryExecution
from engine.database.query.plan_runner import run_operator
from engine.database.query.read_times import time_argument
from engine.model.commands import MeetEntity, NameEntity
from memql import ir
from memql.functions.function import describe_value
from memql.ir import Expression, Variable, visitor
from memql.ir.write_steps import ALL_PROPERTIES, WriteStep
from memql.planner import operators
from memql.types.comparison import group_key
from memql.types.graph_values import Datum, Node, Relation
from memql.types.values import instant


def build_draft(execution: QueryExecution, operator: operators.Write) -> Draft:
    """Read the rows and draft the commands of the write verbs."""
    row_batches: list[Batch] = []
    size = 0
    for batch in run_operator(execution, operator.source):
        row_batches.append(batch)
        size += batch.size
        max_rows = execution.view.limits.curated_rows
        if size > max_rows:
            message = f"the statement would write for more than {max_rows:,} rows"
            raise limit_error("curated_rows", message, "select fewer rows, or write in several statements")
    rows = concat_batches(row_batches)
    # RETURN gets these rows after the write, when this read view is closed.
    values = {
        variable: Values(column.as_list())
        for variable, column in rows.columns.items()
        if isinstance(column, LazyValues)
    }
    draft = Draft(rows.with_columns(values), position=execution.view.scope.position)
    if draft.rows.size:
        builder = _DraftBuilder(execution, draft)
        for step in operator.steps:
            builder.add_step(step)
    draft.notices = tuple(execution.notices)
    return draft


class _DraftBuilder:
    def __init__(self, execution: QueryExecution, draft: Draft) -> None:
        self._execution = execution
        self._draft = draft
        self._rows = draft.rows
        self._link_references: dict[object, str] = {}

    def add_step(self, step: WriteStep) -> None:
        for variable in self._variables_of(step):
            self._draft.read_ids.update(find_ids(self._rows.columns[variable].datums(self._execution.graph)))
        match step.operation:
            case "remember":
                self._remember(step)
            case "meet":
                self._meet(step)
            case "link":
                self._link(step)
            case "correct":
                self._correct(step)
            case "supersede":
                self._supersede(step)
            case "forget":
                self._forget(step)

    def _variables_of(self, step: WriteStep) -> set[Variable]:
        """Return the variables of the rows that the step changes or reads."""
        variables = set(step.used_variables).union(*map(visitor.free_variables, step.expressions()))
        return {variable for variable in variables if variable in self._rows.columns}

    def _add_command(self, name: str, body: dict[str, Any], step: WriteStep) -> str:
        return self._draft.add_command(parse_step(name, body, step.span), step.span)

    # New items and relations

    def _remember(self, step: WriteStep) -> None:
        references = []
        for values, common, links in zip(
            self._values(step), self._common_fields(step), self._source_links(step), strict=True
        ):
            command = create_item_command(step.kind, step.labels, values, {**common, "links": links}, step.span)
            references.append(self._draft.add_command(command, step.span))
        self._draft.references[step.subject] = references

    def _meet(self, step: WriteStep) -> None:
        """Find or create entities. Rows with equal values share one command."""
        references: list[str] = []
        reference_by_key: dict[object, str] = {}
        for values, common in zip(self._values(step), self._common_fields(step), strict=True):
            entity = parse_step(NameEntity, {**new_item_fields(step.kind, step.labels, values), **common}, step.span)
            assert isinstance(entity, NameEntity)
            key = entity.model_dump_json()
            if key not in reference_by_key:
                reference_by_key[key] = self._draft.add_command(MeetEntity(entity=entity), step.span)
            references.append(reference_by_key[key])
        self._draft.references[step.subject] = references

    def _link(self, step: WriteStep) -> None:
        assert step.ends is not None
        sources, targets = (self._references(step, end) for end in step.ends)
        references = []
        for row, (values, common) in enumerate(zip(self._values(step), self._common_fields(step), strict=True)):
            source, target = sources[row], targets[row]
            if source is None or target is None:
                missing_end = step.ends[0 if source is None else 1]
                hint = f"WHERE {missing_end.name or 'it'} IS NOT NULL before the verb leaves such rows out"
                raise query_error("Q213", "a relation would lead from or to nothing", step.span, hint)
            key = (step.subject, source, target, group_key(values), tuple(common.items()))
            if key not in self._link_references:
                weight = values.pop("weight", None)
                body = {"source": source, "kind": step.kind, "target": target, **common}
                body |= {"properties": without_nulls(values), **({} if weight is None else {"weight": weight})}
                self._link_references[key] = self._add_command("Relate", body, step)
            references.append(self._link_references[key])
        self._draft.references[step.subject] = references

    # Existing items and relations

    def _correct(self, step: WriteStep) -> None:
        values_by_subject: dict[str, object] = {}
        subjects = self._references(step, step.subject)
        binds_relation = step.subject.type.name == "relation"
        for subject, values, common in zip(subjects, self._values(step), self._common_fields(step), strict=True):
            if subject is None:
                continue
            is_relation = binds_relation or subject.startswith("rel_")
            key = (group_key(values), tuple(common.items()))
            if subject in values_by_subject:
                if values_by_subject[subject] != key:
                    hint = "WITH … first, so that there is one row for each item"
                    raise query_error("Q213", "two rows correct the same item differently", step.span, hint)
                continue
            values_by_subject[subject] = key
            body = {"id": subject, **common}
            special_field = "weight" if is_relation else "labels"
            if special_field in values and (value := values.pop(special_field)) is not None:
                body[special_field] = value
            body["set"] = values
            self._add_command("ReviseRelation" if is_relation else "ReviseItem", body, step)

    def _supersede(self, step: WriteStep) -> None:
        assert step.replacement is not None
        replacement_by_item: dict[str, str] = {}
        subjects, replacements = self._references(step, step.subject), self._references(step, step.replacement)
        for old, new, common in zip(subjects, replacements, self._common_fields(step), strict=True):
            if old is None or new is None:
                continue
            if replacement_by_item.get(old, new) != new:
                hint = "WITH … first, so that there is one row for each item"
                raise query_error("Q213", "two items would supersede the same item", step.span, hint)
            if old not in replacement_by_item:
                replacement_by_item[old] = new
                self._add_command("SupersedeItem", {"id": old, "by": new, **common}, step)

    def _forget(self, step: WriteStep) -> None:
        retired_ids: set[str] = set()
        for subject, common in zip(self._references(step, step.subject), self._common_fields(step), strict=True):
            if subject is None or subject in retired_ids:
                continue
            retired_ids.add(subject)
            is_relation = subject.startswith("rel_") or step.subject.type.name == "relation"
            self._add_command("RetireRelation" if is_relation else "RetireItem", {"id": subject, **common}, step)

    # Values of the rows

    def _references(self, step: WriteStep, variable: Variable) -> list[str | None]:
        """Return the reference of each row to the item or relation of the variable; None where it is null."""
        if variable in self._draft.references:
            return list(self._draft.references[variable])
        references: list[str | None] = []
        for datum in self._rows.columns[variable].datums(self._execution.graph):
            if not isinstance(datum, Node | Relation | None):
                message = f"`{variable.name}` is {describe_value(datum)}, not a node or a relation"
                raise query_error("Q213", message, step.span, "use a variable of the MATCH")
            references.append(None if datum is None else datum.id)
        return references

    def _evaluate(self, expression: Expression) -> Sequence[Datum]:
        return self._execution.prepare(expression).datums(self._rows)

    def _values(self, step: WriteStep) -> list[dict[str, Datum]]:
        """Return the values that the step sets in each row. A map sets all properties that it names."""
        rows: list[dict[str, Datum]] = [{} for _ in range(self._rows.size)]
        for name, expression in step.values:
            for row, value in zip(rows, self._evaluate(expression), strict=True):
                if name != ALL_PROPERTIES:
                    row[name] = value
                elif isinstance(value, dict):
                    row.update(value)
                elif value is not None:
                    raise query_error("Q213", f"a map is expected, not {describe_value(value)}", expression.span)
        return rows

    def _common_fields(self, step: WriteStep) -> list[dict[str, Any]]:
        """Return the reason and the valid times of each row, if the step has any. All commands have these fields."""
        rows: list[dict[str, Any]] = [{} for _ in range(self._rows.size)]
        if step.reason is not None:
            for row, value in zip(rows, self._evaluate(step.reason), strict=True):
                if value is not None:
                    row["reason"] = value
        for name, expression in (("valid_from", step.valid_from), ("valid_to", step.valid_to)):
            if expression is None:
                continue
            for row, value in zip(rows, self._evaluate(expression), strict=True):
                if value is not None:
                    row[name] = instant(time_argument("VALID", expression, value))
        return rows

    def _source_links(self, step: WriteStep) -> list[list[dict[str, Any]]]:
        """Return a link to each distinct source of a row. It is valid from the same time as the item, so that a query
        at that time finds the sources."""
        sources: list[dict[str, None]] = [{} for _ in range(self._rows.size)]
        for expression in step.sources:
            if isinstance(expression, ir.Local) and expression.variable in self._draft.references:
                for row, name in zip(sources, self._draft.references[expression.variable], strict=True):
                    row[name] = None
                continue
            for row, value in zip(sources, self._evaluate(expression), strict=True):
                for source in value if isinstance(value, list) else [value]:
                    if not isinstance(source, Node | str | None):
                        message = f"FROM takes items and ids of items, not {describe_value(source)}"
                        raise query_error("Q213", message, expression.span)
                    if source is not None:
                        row[source.id if isinstance(source, Node) else source] = None
        times = [
            {"valid_from": common["valid_from"]} if "valid_from" in common else {}
            for common in self._common_fields(step)
        ]
        return [
            [{"kind": "DERIVED_FROM", "target": name, **time} for name in row]
            for row, time in zip(sources, times, strict=True)
        ]
