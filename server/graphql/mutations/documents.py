"""The mutations `putDocument`, `putDocuments` and `removeDocument`."""

import base64
import io
from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import PurePosixPath
from typing import Annotated, Any, Union

import strawberry
from strawberry.scalars import JSON

from engine.database.read.answers import find_consequences
from engine.database.read.documents import find_sections
from engine.database.read.read_options import ReadOptions
from engine.model.document_commands import DocumentCommand, PutDocument, RemoveDocument, SectionInput
from engine.model.documents import TextLink, read_document_details
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.partitions import MisplacedWrite
from engine.model.principal import Principal
from engine.model.record_format import Receipt as WriteReceipt
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.document_writer import estimate_bytes, write_documents
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME
from memql.errors import Reason, Refusal, invalid
from server.config.import_limits import ImportLimits
from server.graphql.connections.documents import create_document
from server.graphql.connections.filter_compiler import request_limit_refusal
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.journal_calls.answers import find_outdated
from server.graphql.journal_calls.calls import JournalCalls
from server.graphql.mutations.batch import check_refusals_are_selected
from server.graphql.mutations.field import create_mutation
from server.graphql.types.documents import Document
from server.graphql.types.errors import ERRORS, RefusalError, error_of
from server.graphql.types.fields import field, optional_field
from server.graphql.types.receipts import Receipt, receipt_fields
from server.graphql.types.scalars import Domain, Position

_OUTDATED_ANSWERS = (
    "IDs of the answers that relied on a section which this write has ended, as far as you may see them."
)


@strawberry.input(description="The document to remove.")
class RemoveDocumentInput:
    key: str = field("Its key, unique among the streams of its owner and among the organization's documents.")
    owner: str | None = optional_field("Principal that owns it. Default: you.")
    domain: Domain | None = optional_field("Who it is for. Default: `USER`.")
    idempotency_key: str | None = optional_field("A request that repeats this key gets the first one's result.")
    dry_run: bool = strawberry.field(
        default=False,
        description="Whether to return the counts and the answers, or the error, without writing. The receipt then has "
        "the current position, no IDs and no `document`.",
    )


@strawberry.input(description="A link to another document, of which the text of a section has only the words.")
class DocumentLinkInput:
    target: str = field("A path or a URL, perhaps with a `#fragment`. It is compared with keys, sources and titles.")
    start: int = field("Where its words begin in the text, in code points from 0.")
    end: int = field("Where they end.")
    is_wiki: bool = strawberry.field(default=False, description="Whether `target` names a page in any folder.")


@strawberry.input(description="A part of a document that is found and replaced as one.")
class DocumentSectionInput:
    text: str = field("The text, without the headings.")
    headings: list[str] | None = optional_field("The headings above it, from the outermost.")
    page: int | None = optional_field("The page on which it begins.")
    links: list[DocumentLinkInput] | None = optional_field("Its links, besides those that `text` has in Markdown.")
    heading_markup: list[str] | None = optional_field(
        "The headings that begin above it and have an ID or links, as written: `Visit of [[Ada]] {#visit}`."
    )


@strawberry.input(
    description="A file of a document: Markdown, text, PDF, DOCX, XLSX, PPTX, ODT, HTML, RST, or a picture of text."
)
class DocumentFileInput:
    name: str = field("Its name, with the suffix.")
    base64: str = field("Its bytes in Base64. The request may have `requests.body_bytes`.")


@strawberry.input(
    description="A version of a document. It has one of `text`, `file` and `sections`, unless it only changes `always` "
    "for the current version."
)
class PutDocumentInput(RemoveDocumentInput):
    text: str | None = optional_field("Markdown or plain text, which is divided into sections.")
    file: DocumentFileInput | None = optional_field("A file, which is read and divided into sections.")
    sections: list[DocumentSectionInput] | None = optional_field("At most `limits.document_sections`.")
    title: str | None = optional_field("Its title. Default: the one in the text or the file, or else its name.")
    source: str | None = optional_field("The file or address that it comes from. Default: the name of `file`.")
    collection: str | None = optional_field("A group of documents that it belongs to, such as a folder.")
    digest: str | None = optional_field("Your checksum of its source, by which you can skip an unchanged one.")
    metadata: JSON | None = optional_field("Any JSON object. Its sections have it too, so that `where` finds them.")
    always: bool | None = optional_field(
        "Whether every context of its readers has it: whole if it fits, or else the sections that match best. "
        "Default: as in the current version, and false for a new document."
    )
    background: bool = strawberry.field(
        default=False,
        description="Whether to return once the document is stored and found by its words. Its vectors then follow in "
        "the background, as they do anyway for more new text than `limits.foreground_characters`.",
    )


@strawberry.input(description="Versions of several documents.")
class PutDocumentsInput:
    documents: list[PutDocumentInput] = field(
        "At most `requests.writes`. In a partitioned tenant, they are all the organization's, or all of one partition."
    )


@strawberry.type(description="The receipt of a removal.")
class RemoveDocumentPayload(Receipt):
    removed_sections: int = field("Number of the sections that have ended.")
    outdated_answer_ids: list[strawberry.ID] = field(_OUTDATED_ANSWERS)


@strawberry.type(description="The receipt of a version, and how it differs from the one before.")
class PutDocumentPayload(Receipt):
    document: Document | None = field("The document; null if it was erased since.")
    added_sections: int = field("Number of the new or changed sections.")
    kept_sections: int = field("Number of the unchanged sections.")
    removed_sections: int = field("Number of the sections that were changed or left out, and have ended.")
    outdated_answer_ids: list[strawberry.ID] = field(_OUTDATED_ANSWERS)
    notices: list[str] = field("Notes on how the file was read, such as pages without text, and on forgotten sections.")


@strawberry.type(description="The receipt of one of several versions.")
class DocumentReceipt(Receipt):
    added_sections: int = field("Number of the new or changed sections.")
    kept_sections: int = field("Number of the unchanged sections.")
    removed_sections: int = field("Number of the sections that were changed or left out, and have ended.")
    outdated_answer_ids: list[strawberry.ID] = field(_OUTDATED_ANSWERS)
    notices: list[str] = field("Notes on how the file was read, such as pages without text.")


DOCUMENT_RESULT: Any = Annotated[
    Union[(DocumentReceipt, *ERRORS.values())],
    strawberry.union("DocumentResult", description="The receipt of a version, or the error that prevented it."),
]


@strawberry.type(description="The results of putting several documents.")
class PutDocumentsPayload:
    position: Position = field("The highest position of the receipts: pass it as `atLeast`. 0 if there is none.")
    results: list[DOCUMENT_RESULT | None] = field(
        "The result of each document, in the order of the input; null for one that failed if the operation selects no "
        "field of the error, which is then in the `errors` of the response."
    )


@dataclass(frozen=True, slots=True)
class _Version:
    """A version that was written, or would be in a dry run."""

    receipt: WriteReceipt
    events: Sequence[Event]
    section_count: int
    notices: list[str]


def _write_versions(context: Context, tenant: Tenant, inputs: Sequence[PutDocumentInput]) -> list[_Version | Refusal]:
    """Write documents in one commit, and wait until searches have them."""
    principal = context.principal
    outcomes: dict[int, _Version | Refusal] = {}
    commands: dict[int, tuple[PutDocument, str | None]] = {}
    details: dict[int, tuple[int, list[str]]] = {}
    for index, input_ in enumerate(inputs):
        try:
            command, notices = _create_command(input_, tenant, context.tenants.import_limits)
            details[index] = _count_sections(tenant, command, principal), notices
            if input_.dry_run:
                context.write_budget.spend(estimate_bytes(command, context.write_budget))
                outcomes[index] = _Version(*_preview(tenant, command, principal), *details[index])
            else:
                commands[index] = command, input_.idempotency_key
        except RefusedError as error:
            outcomes[index] = error.refusal

    results = write_documents(tenant, list(commands.values()), principal, context.write_budget)
    for index, result in zip(commands, results, strict=True):
        if isinstance(result, Refusal):
            outcomes[index] = result
        else:
            outcomes[index] = _Version(result, _read_events(tenant, result), *details[index])

    if positions := [result.position for result in results if not isinstance(result, Refusal)]:
        _await_searches(tenant, max(positions), principal)
    return [outcomes[index] for index in range(len(inputs))]


async def _describe_version(info: ResolverInfo, version: _Version) -> dict[str, Any]:
    added = sum(isinstance(event, ItemRecorded) and event.kind == "Event" for event in version.events)
    return {
        **await _describe_removals(info, version.receipt, version.events),
        "added_sections": added,
        "kept_sections": version.section_count - added,
        "notices": version.notices,
    }


async def _put_documents(info: ResolverInfo, input_: PutDocumentsInput) -> PutDocumentsPayload | Refusal:
    context = info.context
    documents = input_.documents
    if len(documents) > context.limits.writes:
        return request_limit_refusal("writes", context.limits.writes, len(documents), "documents")

    is_write = not all(document.dry_run for document in documents)
    is_background = is_write and any(document.background for document in documents)
    async with context.tenants.contexts.share_time() if is_background else nullcontext():
        outcomes = await context.run_on_tenant(lambda it: _write_versions(context, it, documents), for_write=is_write)
    if isinstance(outcomes, Refusal):
        return outcomes

    refusals = [outcome for outcome in outcomes if isinstance(outcome, Refusal)]
    if refusals and all(isinstance(outcome, MisplacedWrite) for outcome in outcomes):
        return refusals[0]  # The request is then repeated in the journal that this names.

    position = max((outcome.receipt.position for outcome in outcomes if isinstance(outcome, _Version)), default=0)
    context.show_position(position)
    check_refusals_are_selected(refusals, len(outcomes), requested_fields(info._raw_info))

    results: list[Any] = [
        error_of(outcome) if isinstance(outcome, Refusal) else DocumentReceipt(**await _describe_version(info, outcome))
        for outcome in outcomes
    ]
    return PutDocumentsPayload(position=Position(position), results=results)


async def _put_document(info: ResolverInfo, input_: PutDocumentInput) -> PutDocumentPayload | Refusal:
    context = info.context
    version = await context.run_on_tenant(
        lambda tenant: _write_versions(context, tenant, [input_])[0], for_write=not input_.dry_run
    )
    if isinstance(version, Refusal):
        return version

    receipt = version.receipt
    section_count = version.section_count
    selected = [each for each in requested_fields(info._raw_info) if each.name == "document"]
    fields = nested_fields(selected, "document")

    def read_document(builder: ResponseBuilder) -> Document | None:
        stream = builder.view.index.item(receipt.ids[0])
        streams = builder.view.last_known_items([stream.root] if stream and not stream.erased else [])
        if streams and (missing := section_count - len(find_sections(builder.view, streams[0]))) > 0:
            version.notices.append(f"{missing:,} of {section_count:,} sections stay forgotten until their text changes")
        return create_document(builder, streams[0], fields) if streams and selected else None

    document = await context.read(read_document, ReadOptions(as_of=receipt.position)) if receipt.ids else None
    return PutDocumentPayload(**await _describe_version(info, version), document=document)


async def _remove_document(info: ResolverInfo, input_: RemoveDocumentInput) -> RemoveDocumentPayload | Refusal:
    command = RemoveDocument(key=input_.key, owner=input_.owner, domain=input_.domain and input_.domain.value)

    def write(tenant: Tenant) -> tuple[WriteReceipt, Sequence[Event]]:
        if input_.dry_run:
            return _preview(tenant, command, info.context.principal)
        receipt = unwrap(tenant.write_sync(command, info.context.principal, input_.idempotency_key))
        _await_searches(tenant, receipt.position, info.context.principal)
        return receipt, _read_events(tenant, receipt)

    outcome = await info.context.run_on_tenant(write, for_write=not input_.dry_run)
    return (
        outcome if isinstance(outcome, Refusal) else RemoveDocumentPayload(**await _describe_removals(info, *outcome))
    )


def _count_sections(tenant: Tenant, command: PutDocument, principal: Principal) -> int:
    """Return the number of sections that the document has after the command."""
    if not command.keeps_version:
        return len(command.sections)

    (stream_id,) = unwrap(tenant.preview(command, principal)).ids
    stream = unwrap(tenant.read_sync(lambda view: view.item(stream_id), principal))
    return int(str(read_document_details(stream)["sections"])) if stream else 0


def _preview(tenant: Tenant, command: DocumentCommand, principal: Principal) -> tuple[WriteReceipt, Sequence[Event]]:
    """Return a receipt without IDs, and the events that the command would write."""
    events = unwrap(tenant.preview(command, principal)).events
    return WriteReceipt(tenant.position, tenant.journal.last_recorded_at, ()), events


def _read_events(tenant: Tenant, receipt: WriteReceipt) -> Sequence[Event]:
    record = receipt.record or (tenant.record(receipt.position) if receipt.repeated else None)
    return record.events if record else ()


def _await_searches(tenant: Tenant, position: int, principal: Principal) -> None:
    """Wait until everybody's searches have a write. If a store is too far behind, it is durable all the same."""
    tenant.read_sync(lambda view: None, principal, ReadOptions(at_least=position, stores=("texts", "vectors")))


async def _describe_removals(info: ResolverInfo, receipt: WriteReceipt, events: Sequence[Event]) -> dict[str, Any]:
    retirements = [event for event in events if isinstance(event, ItemRetired)]

    def read_answers(builder: ResponseBuilder) -> list[str]:
        return [each.id for each in builder.view.last_known_items(find_consequences(builder.view, retirements))]

    before = ReadOptions(as_of=receipt.position - 1 if receipt.ids else receipt.position, valid_at=None)
    answers = await info.context.read(read_answers, before) if retirements else []
    if retirements and info.context.route.partitions and info.context.route.partition == HOME:
        calls, ids = JournalCalls(info.context), [event.id for event in retirements]
        try:
            private = await find_outdated(calls, ids, receipt.position if receipt.ids else None)
        except RefusedError as error:
            raise RefusalError(error.refusal) from None
        answers = list(dict.fromkeys([*answers, *private]))
    count = sum(event.id.startswith("evt_") for event in retirements)
    return {**receipt_fields(receipt), "removed_sections": count, "outdated_answer_ids": answers}


def _create_command(input_: PutDocumentInput, tenant: Tenant, limits: ImportLimits) -> tuple[PutDocument, list[str]]:
    """Return the command, and the notices of reading its text. Raise `RefusedError` if that can't be read."""
    from server.documents.reading import read_document
    from server.importers import sources
    from server.importers.lines import RefusedInputError

    contents = [input_.text, input_.file, input_.sections]
    details = [input_.title, input_.source, input_.collection, input_.digest, input_.metadata]
    if input_.always is not None and all(each is None for each in (*contents, *details)):
        command = PutDocument(
            key=input_.key, owner=input_.owner, domain=input_.domain and input_.domain.value, title="", sections=(),
            always=input_.always, keeps_version=True,
        )  # fmt: skip
        return command, []

    if contents.count(None) != 2:
        raise RefusedError(invalid("INVALID_VALUE", "one of `text`, `file` and `sections` is expected", "", "give one"))
    metadata: Any = input_.metadata or {}
    if not isinstance(metadata, dict):
        raise RefusedError(invalid("INVALID_TYPE", "a map is expected", "metadata", "give a JSON object"))
    sections: Sequence[Any] = input_.sections or ()
    title, notices = input_.key, []
    if input_.sections is None:
        name, data = _read_bytes(input_)
        source = sources.Source(
            name,
            PurePosixPath(name),
            len(data),
            lambda: nullcontext(io.BytesIO(data)),
            lambda: data[: sources.HEAD_BYTES],
        )
        try:
            document = read_document(
                source,
                sources.ReadOptions(
                    format=None if input_.file else "notes", is_upload=True, limits=tenant.limits, import_limits=limits
                ),
            )
        except RefusedInputError as error:
            problems = (replace(each, place="file" if input_.file else "text") for each in error.problems)
            raise RefusedError(Refusal(Reason.INVALID, tuple(problems))) from None
        title, sections, metadata = document.title, document.sections, {**document.metadata, **metadata}
        notices = [notice.text for notice in document.notices]
    command = PutDocument(
        key=input_.key, owner=input_.owner, domain=input_.domain and input_.domain.value,
        title=input_.title or " ".join(title.split())[: tenant.limits.name_characters],
        sections=tuple(map(_create_section, sections)),
        source=input_.source or (input_.file.name if input_.file else None), collection=input_.collection,
        digest=input_.digest, metadata=metadata or None, always=input_.always, defers=input_.background,
    )  # fmt: skip
    return command, notices


def _create_section(section: Any) -> SectionInput:
    """Convert a section of the input, or one that was read from a file."""
    links = tuple(TextLink(each.target, each.start, each.end, each.is_wiki) for each in section.links or ())
    return SectionInput(
        text=section.text,
        headings=tuple(section.headings or ()),
        page=section.page,
        links=links,
        heading_markup=tuple(section.heading_markup or ()),
    )


def _read_bytes(input_: PutDocumentInput) -> tuple[str, bytes]:
    if input_.file is None:
        return f"{input_.key}.md", (input_.text or "").encode(errors="surrogatepass")
    try:
        return input_.file.name, base64.b64decode("".join(input_.file.base64.split()), validate=True)
    except ValueError:
        raise RefusedError(invalid("INVALID_VALUE", "this is not Base64", "file.base64", "encode the bytes")) from None


DOCUMENT_MUTATIONS = (
    create_mutation("putDocument", PutDocumentInput, PutDocumentPayload, _put_document),
    create_mutation("putDocuments", PutDocumentsInput, PutDocumentsPayload, _put_documents),
    create_mutation("removeDocument", RemoveDocumentInput, RemoveDocumentPayload, _remove_document),
)
