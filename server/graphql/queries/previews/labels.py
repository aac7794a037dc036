"""The field `labelPreview`: what other labels in the settings of a tenant would change."""

from collections.abc import Sequence
from typing import Annotated, Any

import strawberry

from engine.database.read.read_options import ANY_TIME
from engine.database.write.decide.declarations import choose_labels
from engine.memory.lifecycle.revision.preview import preview_labels
from engine.model.catalog_commands import ConfigureTenant
from engine.runtime.refusals import RefusedError
from memql.errors import forbidden, invalid, over_limit
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import field
from server.graphql.types.nodes import Item
from server.graphql.types.scalars import Position

_DEFAULT_ITEMS = 5

Labels = Annotated[list[str] | None, strawberry.argument(description="As in `configureTenant`. Default: unchanged.")]
First = Annotated[int, strawberry.argument(description="Examples of each effect; at most `limits.read_rows`.")]


@strawberry.type(description="The items on which a change of labels would have one effect.")
class LabelEffect:
    item_count: int = field("Number of these items.")
    items: list[Item] = strawberry.field(
        description="The newest of them, at most `first`.", directives=[Cost(weight=0, assumed_size=1)]
    )


@strawberry.type(description="What other labels in the settings would do to the items of all owners.")
class LabelPreview:
    withdrawn: LabelEffect = field("The derived items that would be withdrawn.")
    read_again: LabelEffect = field("The events with ignored sentences that would be read again.")
    pinned: LabelEffect = field("The facts and statements that would become pinned.")
    unpinned: LabelEffect = field("The facts and statements that would no longer be pinned.")
    withheld: LabelEffect = field("The items of which all or a part would reach no prompt, even if that is so now.")
    is_count_exact: bool = field("False if `limits.previewed_items` or `limits.screened_characters` was reached.")
    position: Position = field("Journal position at which the preview was computed.")


async def _read_preview(
    info: ResolverInfo, ignored_labels: Labels = None, pinned_labels: Labels = None, withheld_labels: Labels = None,
    first: First = _DEFAULT_ITEMS,
) -> Any:  # fmt: skip
    fields = requested_fields(info._raw_info)
    labels = {"ignored_labels": ignored_labels, "pinned_labels": pinned_labels, "withheld_labels": withheld_labels}

    def read(builder: ResponseBuilder) -> LabelPreview:
        view = builder.view
        if not view.scope.principal.admin:
            raise RefusedError(forbidden("FORBIDDEN", "only administrators preview the settings", "", "ask one"))
        if first < 0:
            raise RefusedError(invalid("INVALID_VALUE", f"`first` can't be {first}", "first", "0 or more"))
        if first > view.limits.read_rows:
            raise RefusedError(over_limit("read_rows", view.limits.read_rows, first, "first"))
        command = ConfigureTenant.model_validate(labels, strict=False)
        effects = preview_labels(builder.view_without_copies(), choose_labels(view.catalog.settings, command))

        def build(name: str, versions: Sequence[int]) -> LabelEffect:
            items = builder.items(view.items(versions[:first]), nested_fields(fields, name, "items"))
            return LabelEffect(item_count=len(versions), items=items)

        return LabelPreview(
            withdrawn=build("withdrawn", effects.withdrawn),
            read_again=build("readAgain", effects.read_again),
            pinned=build("pinned", effects.pinned),
            unpinned=build("unpinned", effects.unpinned),
            withheld=build("withheld", effects.withheld),
            is_count_exact=effects.is_complete,
            position=Position(view.position),
        )

    return await info.context.read(read, ANY_TIME)


LABEL_PREVIEW = strawberry.field(
    resolver=_read_preview,
    description="What `configureTenant` would withdraw, pin, unpin and withhold with these labels. Nothing is changed.",
    directives=[Cost(weight=200, multipliers=["first"], assumed_size=_DEFAULT_ITEMS)],
)
