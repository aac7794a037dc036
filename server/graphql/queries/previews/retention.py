"""The fields `retentionTemplates` and `retentionPreview`: ready retention rules, and what a new rule would forget."""

from typing import Annotated, Any

import strawberry

from engine.database.read.read_options import ReadOptions
from engine.memory.lifecycle.retention.run import preview_rule
from engine.memory.lifecycle.retention.templates import TEMPLATES, find_template
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid, over_limit
from server.graphql.connections.listing import vector_stores
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, optional_field
from server.graphql.types.nodes import Item
from server.graphql.types.scalars import Position

_DEFAULT_ITEMS = 10


@strawberry.type(description="A value that a ready retention rule can be given.")
class RetentionParameter:
    name: str = field("`days` or `threshold`, as in `RetentionPreviewInput`.")
    description: str = field("What it means in this rule.")
    default: float = field("The value if none is given.")
    minimum: float = field("The lowest value.")
    maximum: float = field("The highest value.")


@strawberry.type(description="A ready retention rule. `retentionPreview` returns its query for other values.")
class RetentionTemplate:
    name: str = field("Its name, for `template`.")
    title: str = field("Its name for people.")
    description: str = field("What it forgets.")
    parameters: list[RetentionParameter] = field("Its parameters.")
    query: str = field("Its MemQL query with the default values.")


@strawberry.input(description="A retention rule that is not added yet. Set either `template` or `query`.")
class RetentionPreviewInput:
    template: str | None = optional_field("The name of a ready rule.")
    days: int | None = optional_field("The minimum age in days, for a ready rule.")
    threshold: float | None = optional_field("The importance or activation, for a ready rule.")
    query: str | None = optional_field("A MemQL query that returns the items to forget.")
    all_owners: bool = strawberry.field(
        default=False, description="Whether it applies to the items of all owners. Only for administrators."
    )


@strawberry.type(description="What a retention rule would forget now, if you added it.")
class RetentionPreview:
    query: str = field("The query of the rule. To add it, pass it to `rememberItem` in a `RetentionRule`.")
    item_count: int = field(
        "Number of items that the query returns. What was derived from them alone is forgotten too."
    )
    is_count_exact: bool = field("False if there may be more, because a limit of queries has stopped this one.")
    derived_count: int | None = field(
        "Number of further items that are forgotten with these, such as their facts. Null unless you are an "
        "administrator, and if counting takes more than two seconds: a dry run of `applyRetentionRules` counts all."
    )
    items: list[Item] = strawberry.field(
        description="The first items that the query returns, at most `first`.",
        directives=[Cost(weight=0, assumed_size=1)],
    )
    position: Position = field("Journal position at which the preview was computed.")


def _list_templates() -> list[RetentionTemplate]:
    return [
        RetentionTemplate(
            name=template.name, title=template.title, description=template.description, query=template.create_query({}),
            parameters=[
                RetentionParameter(
                    name=each.name, description=each.description, default=each.default, minimum=each.minimum,
                    maximum=each.maximum,
                )
                for each in template.parameters
            ],
        )
        for template in TEMPLATES
    ]  # fmt: skip


async def _read_preview(
    info: ResolverInfo,
    rule: Annotated[RetentionPreviewInput, strawberry.argument(description="The rule.")],
    first: Annotated[
        int, strawberry.argument(description="Maximum number of items to list; at most `limits.read_rows`.")
    ] = _DEFAULT_ITEMS,
) -> Any:
    context, fields = info.context, nested_fields(requested_fields(info._raw_info), "items")

    def work(tenant: Tenant) -> RetentionPreview | Refusal:
        if first < 0:
            return invalid("INVALID_VALUE", f"`first` can't be {first}", "first", "0 or more")
        if first > tenant.limits.read_rows:
            return over_limit("read_rows", tenant.limits.read_rows, first, "first")
        query = _create_query(rule)
        preview = preview_rule(tenant, query, context.principal, all_owners=rule.all_owners)
        with tenant.read_view(context.principal, ReadOptions(stores=vector_stores(fields))) as view:
            builder = context.response_builder(view)
            return RetentionPreview(
                query=query,
                item_count=len(preview.roots),
                derived_count=preview.derived_count,
                is_count_exact=preview.is_count_exact,
                items=builder.items(view.last_known_items(preview.roots[:first]), fields),
                position=Position(view.position),
            )

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


def _create_query(rule: RetentionPreviewInput) -> str:
    """Return the query of the rule. Raise `RefusedError` if it is invalid."""
    values = {name: value for name in ("days", "threshold") if (value := getattr(rule, name)) is not None}
    if rule.template is not None and rule.query is None:
        return find_template(rule.template).create_query(values)
    if rule.query is not None and rule.template is None and not values:
        return rule.query
    message = "either `template`, with its `days` and `threshold`, or `query` is expected"
    raise RefusedError(invalid("ONE_OF", message, "rule", '`retentionTemplates` lists the ready rules, such as "old"'))


RETENTION_TEMPLATES = strawberry.field(
    resolver=_list_templates, description="The ready retention rules, such as those for old chats or unused memories."
)
RETENTION_PREVIEW = strawberry.field(
    resolver=_read_preview,
    description="What a retention rule would forget now. Nothing is added or forgotten. If you could not add the rule, "
    "the error says why.",
    directives=[Cost(weight=200, multipliers=["first"], assumed_size=_DEFAULT_ITEMS)],
)
