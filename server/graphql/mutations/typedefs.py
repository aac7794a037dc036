"""The mutation `applyTypedefs`: check a file of type definitions against the data and the clients, and record it."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import strawberry
from graphql import DocumentNode

from engine.database.read.read_options import ReadOptions
from engine.database.write.decide.validation import MAX_PROBLEMS
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.catalog_commands import DeclareTypes
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.type_constraints import NO_TYPES
from memql.errors import Problem, Reason, Refusal
from server.graphql.app.access import TypeAccess, describe_access
from server.graphql.app.administration import ApiChange, compare_typedefs
from server.graphql.app.size import check_size
from server.graphql.context import Context, ResolverInfo
from server.graphql.journal_calls.extraction_cost import describe_extraction_cost
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field
from server.graphql.types.scalars import Position
from server.typedefs.checks import check_in_tenant, check_labels, read_typedefs
from server.typedefs.definitions import TypeDefinitions
from server.typedefs.extraction import list_extraction_notices
from server.typedefs.parser import parse_typedefs
from server.typedefs.reviews import Review, review_change
from server.typedefs.user_values import describe_user_values

_MISSING_MODEL = (
    "`@extract` fills nothing until the server has a language model: set `language_model`; "
    "see docs/guides/language-model.md"
)


@strawberry.input(description="Type definitions for the tenant's own graph.")
class ApplyTypedefsInput:
    text: str | None = field(
        "The definitions in GraphQL, which replace the present ones; null removes them. At most "
        "`requests.document_characters`."
    )
    force: bool = strawberry.field(
        default=False,
        description="Applies them even if that can break clients. It doesn't imply `acceptExposure`.",
    )
    accept_exposure: bool = strawberry.field(
        default=False,
        description="Applies them even if nodes keep more readers than their type says, or show their authors.",
    )
    dry_run: bool = strawberry.field(default=False, description="Checks them and the data, and changes nothing.")


@strawberry.type(description="What type definitions have changed, or with `dryRun` would change.")
class ApplyTypedefsPayload:
    position: Position = field("Journal position of the change, by which it can be undone; else the present one.")
    is_changed: bool = field("Whether the definitions differ from those before.")
    additions: list[str] = field("The new types, and the new fields and values of the others.")
    breaking_changes: list[str] = field("The changes of `/graphql/app` that can break a client.")
    broken_operations: list[str] = field(
        "The operations that fail with the new definitions, each with its error. The server knows the statements of "
        "the file, the trusted documents, and those that clients have sent since it started and the definitions last "
        "changed."
    )
    access: list[TypeAccess] = field("Who can read each type of nodes, and what a prompt can get of it.")
    notices: list[str] = field(
        "Warnings about statements that don't fit the types, and about users' values under a new rule. Also what "
        "`@extract` lacks or will leave out, and what reading earlier texts would cost."
    )


async def _apply_typedefs(info: ResolverInfo, input_: ApplyTypedefsInput) -> ApplyTypedefsPayload | Refusal:
    context = info.context
    tenant = await context.get_tenant(for_write=True)
    if isinstance(tenant, Refusal):
        return tenant
    documents = await context.tenants.list_app_documents(tenant)
    result = await context.run_on_tenant(partial(_apply, context, input_, documents), for_write=True)
    if not isinstance(result, Refusal):
        context.show_position(result.position)
        if input_.text and "@extract" in input_.text:
            result.notices += await describe_extraction_cost(context, tenant, input_.text)
    return result


def _apply(
    context: Context, input_: ApplyTypedefsInput, documents: Sequence[DocumentNode], tenant: Tenant
) -> ApplyTypedefsPayload:
    types = None if input_.text is None else unwrap(read_typedefs(input_.text, tenant.limits, context.limits))
    if types and types.text != tenant.catalog.typedefs:
        unwrap(check_labels(types))
        unwrap(check_size(types, context.limits.generated_fields))

    old_text = tenant.catalog.typedefs
    parsed = parse_typedefs(old_text)
    old_types = None if isinstance(parsed, Refusal) else parsed

    access: list[TypeAccess] = []
    review = Review([], [])
    if types:
        options = ReadOptions(at_least=tenant.position)
        unwrap(tenant.read_sync(lambda view: check_in_tenant(view, types), context.principal, options))
        review = unwrap(review_change(tenant.catalog_for(context.principal), old_types, types))
        access = unwrap(tenant.read_sync(lambda view: describe_access(view, types), context.principal, options))
        if types.text != old_text:
            count_values = partial(describe_user_values, old=old_types, new=types)
            review.warnings.extend(unwrap(tenant.read_sync(count_values, context.principal, options)))

    change = compare_typedefs(old_types, types, documents)
    change = change._replace(broken_operations=[*review.broken, *change.broken_operations])
    command = DeclareTypes(
        text=input_.text or "",
        constraints=types.build_constraints() if types else NO_TYPES,
        accepts_exposure=input_.accept_exposure,
    )
    position = tenant.position
    if input_.dry_run or (change.breaking_changes and not input_.force):
        _locate_refusal(tenant.preview(command, context.principal), types)
        if not input_.dry_run:
            raise RefusedError(_refuse_breaking(change))
    else:
        receipt = tenant.write_sync(command, context.principal)
        _locate_refusal(receipt, types)
        position = unwrap(receipt).position
    return ApplyTypedefsPayload(
        position=Position(position),
        is_changed=command.text != old_text,
        access=access,
        notices=[*review.warnings, *_describe_extraction(tenant, types)] if types else [],
        **change._asdict(),
    )


def _describe_extraction(tenant: Tenant, types: TypeDefinitions) -> list[str]:
    if not any(node.extract for node in types.nodes.values()):
        return []
    notices = list(list_extraction_notices(types))
    return notices if isinstance(tenant.extractor, ModelFactExtractor) else [_MISSING_MODEL, *notices]


def _locate_refusal(outcome: object, types: TypeDefinitions | None) -> None:
    """Raise a refusal with the places in the file of the fields that the data doesn't fit."""
    if isinstance(outcome, Refusal):
        problems = (replace(each, span=types.find_span(each.place)) if types else each for each in outcome.problems)
        raise RefusedError(replace(outcome, problems=tuple(problems)))


def _refuse_breaking(change: ApiChange) -> Refusal:
    messages = [*(f"this would break {each}" for each in change.broken_operations), *change.breaking_changes]
    hint = "a preview lists all changes; use `force` when the clients are ready"
    return Refusal(Reason.CONFLICT, tuple(Problem("BREAKING_CHANGE", it, "", hint) for it in messages[:MAX_PROBLEMS]))


APPLY_TYPEDEFS = create_mutation("applyTypedefs", ApplyTypedefsInput, ApplyTypedefsPayload, _apply_typedefs)
