"""The mutation `setTimeZone`: choose the zone in which the caller's days begin."""

import strawberry

from engine.database.read.read_options import ReadOptions
from engine.database.read.time_zones import find_zone_entity
from engine.model.commands import Command, NameEntity, RetireItem, ReviseItem
from engine.model.state import ItemState
from engine.model.time_zones import TIME_ZONE_KEY
from memql.errors import Reason, Refusal, invalid
from memql.types.temporal.errors import InvalidTimeError
from memql.types.temporal.zones import check_zone_name
from server.graphql.context import Context, ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Position


@strawberry.input(description="Your time zone.")
class SetTimeZoneInput:
    time_zone: str | None = optional_field("Its IANA name, such as `Europe/Lisbon`; null to have none.")


@strawberry.type(description="Confirms your time zone.")
class SetTimeZonePayload:
    position: Position = field("Journal position from which reads use it.")


async def _set_time_zone(info: ResolverInfo, input_: SetTimeZoneInput) -> SetTimeZonePayload | Refusal:
    try:
        name = None if input_.time_zone is None else check_zone_name(input_.time_zone)
        outcome = await _write(info.context, name)
        if isinstance(outcome, Refusal) and outcome.reason is Reason.CONFLICT:  # Another request was faster.
            outcome = await _write(info.context, name)
    except InvalidTimeError as error:
        hint = error.hint if error.hint.startswith("did you mean") else "use an IANA name, such as `Europe/Lisbon`"
        return invalid("INVALID_VALUE", error.message, "timeZone", hint)
    except RefusalError as error:
        return error.refusal
    return outcome if isinstance(outcome, Refusal) else SetTimeZonePayload(position=Position(outcome))


async def _write(context: Context, name: str | None) -> int | Refusal:
    """Store the zone unless it is stored already, and return a position that has it."""
    entity, position = await context.read(
        lambda builder: (find_zone_entity(builder.view, context.principal.id), builder.view.position), ReadOptions()
    )
    if (command := _create_command(entity, name)) is None:
        return position
    receipt = await context.write(command, None)
    return receipt if isinstance(receipt, Refusal) else receipt.position


def _create_command(entity: ItemState | None, name: str | None) -> Command | None:
    metadata = {"time_zone": name}
    if name is None:
        return RetireItem(id=entity.id) if entity else None
    if entity is None:
        return NameEntity(name=TIME_ZONE_KEY, external_key=TIME_ZONE_KEY, category="setting", metadata=metadata)
    return (
        None if entity.properties.get("metadata") == metadata else ReviseItem(id=entity.id, set={"metadata": metadata})
    )


SET_TIME_ZONE = create_mutation("setTimeZone", SetTimeZoneInput, SetTimeZonePayload, _set_time_zone)
