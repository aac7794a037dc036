"""The rules for batches of writes, and for previews of one."""

from collections import defaultdict
from collections.abc import Mapping
from functools import partial
from typing import Any

from engine.model.partitions import MisplacedWrite
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME, Partition
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.journal_calls.calls import gather
from server.graphql.merging.merges import add_up
from server.graphql.merging.places import choose_place, find_place, list_ids, list_references, locate
from server.graphql.merging.root_field import FailedPartError, RootField, check_answers
from server.graphql.mutations.batch import WriteBatchPayload, check_refusals_are_selected
from server.graphql.types.errors import Error, error_of
from server.graphql.types.scalars import Position


def _list_references(write: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [each for input_ in write.values() if input_ for each in list_references(input_)]


async def preview_write(field: RootField) -> Any:
    """A change of the organization's items also outdates answers in every partition."""
    place = await find_place(field, _list_references(field.read("write")))
    if not nested_fields(requested_fields(field.info), "outdatedAnswers"):
        return await field.run_alone(place)
    answer = await field.run(place)
    if isinstance(answer.refusal, MisplacedWrite):
        answer = await field.run(answer.refusal.partition)
    preview = check_answers([answer])[0].value
    if ids := answer.notes["changed_ids"]:
        others = check_answers(await gather(lambda each: field.run(each, changed_ids=ids), field.journals[1:]))
        answers = add_up([each.value.outdated_answers for each in (answer, *others)])
        answers.nodes = sorted(answers.nodes, key=lambda each: each.recorded_at, reverse=True)[: field.read("first")]
        preview.outdated_answers = answers
    return preview


async def write_batch(field: RootField) -> Any:
    """Give each journal its writes, in their order. The home comes first, since private items link to its items."""
    references = [_list_references(each) for each in field.read("input.writes")]
    flat = [each for write in references for each in write]
    if field.read("input.atomic") or not 0 < len(references) <= field.context.limits.writes:
        return await field.run_alone(await find_place(field, flat[: field.context.limits.writes]))
    ids, results = await locate(field, list_ids(flat)), dict[int, Any]()
    places = {n: choose_place(field, each, ids) for n, each in enumerate(references)}
    await _write(field, places, results)
    refusals = {n: each.refusal for n, each in results.items() if isinstance(each, Error)}
    await _write(field, {n: it.partition for n, it in refusals.items() if isinstance(it, MisplacedWrite)}, results)
    ordered = [results[n] for n in sorted(results)]
    errors = [each.refusal for each in ordered if isinstance(each, Error)]
    check_refusals_are_selected(errors, len(ordered), requested_fields(field.info))
    position = max((each.position for each in ordered if not isinstance(each, Error)), default=0)
    return WriteBatchPayload(
        position=Position(position),
        written_count=len(ordered) - len(errors),
        refused_count=len(errors),
        results=ordered,
    )


async def _write(field: RootField, places: Mapping[int, Partition], results: dict[int, Any]) -> None:
    """Put the results of the writes with these indexes into `results`. A journal that fails refuses all of its."""
    indexes: dict[Partition, list[int]] = defaultdict(list)
    for n, place in sorted(places.items()):
        indexes[place].append(n)

    async def run(is_whole: bool, partition: Partition) -> None:
        own = indexes[partition]
        try:
            answer = await field.run(partition, indexes=own)
            if answer.has_failed and (is_whole or not answer.refusal):
                raise FailedPartError(answer)
            if answer.refusal:
                raise RefusedError(answer.refusal)
            results.update(zip(own, answer.value.results, strict=True))
        except RefusedError as error:
            if is_whole:
                raise
            results.update(dict.fromkeys(own, error_of(error.refusal)))

    for journals in (indexes.keys() & {HOME}, indexes.keys() - {HOME}):
        await gather(partial(run, len(indexes) == 1 and not results), journals)
