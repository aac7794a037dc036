"""Decide the next version of a document. One record keeps the unchanged sections, adds the new ones with their
memories, and retires the others with their facts, so that no reader sees a mix of two versions."""

from bisect import bisect_left
from collections import defaultdict, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import pairwise

from engine.database.write.decide import items, relations, streams
from engine.database.write.decide.decision import Decision, DecisionView, find_owner, neighbours
from engine.database.write.decide.dependents import find_memory
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.statements import DecideStep
from engine.database.write.decide.validation import Validator
from engine.model.commands import Link, OpenStream, Relate, Remember, RetireItem, ReviseItem
from engine.model.document_commands import DocumentCommand, PutDocument, RemoveDocument, SectionInput
from engine.model.documents import (
    DOCUMENT_KEY,
    DOCUMENT_ROLE,
    HEADING_MARKUP_KEY,
    LINKS_KEY,
    format_header,
    is_always_document,
    is_section,
    is_versioned,
    read_body,
    read_document_details,
    read_headings,
    read_metadata,
    read_order,
)
from engine.model.events import ItemRecorded, ItemRetired, RelationRetired
from engine.model.item_names import NameQuery, digest_texts
from engine.model.messages import inherit_metadata
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.headings import clean_heading
from engine.text.links import format_links
from engine.text.speakers import THE_USER
from memql.errors import conflict, not_found
from memql.text.cleaning import clean_text, clean_value
from memql.text.secrets import MASK
from memql.types.values import Value

_REMOVED = "it is no longer in its document"
_MIN_ORDER_GAP = 1e-6
"""Below this distance between two sections, all are numbered again."""


@dataclass(frozen=True, slots=True)
class _StoredSection:
    event: ItemState
    memory: ItemState | None

    @property
    def current_memory(self) -> ItemState | None:
        """The memory, unless somebody has forgotten, ended or erased it. It stays so while its text is unchanged."""
        memory = self.memory
        is_gone = memory is None or memory.retired or memory.erased or memory.valid_to < self.event.valid_to
        return None if is_gone else memory


def remove_document(view: DecisionView, command: RemoveDocument, principal: Principal, decide: DecideStep) -> Decision:
    stream = _require_document(view, command, principal)
    return decide(view, RetireItem(id=stream.id, reason="the document was removed"), principal)


def put_document(view: DecisionView, command: PutDocument, principal: Principal, decide: DecideStep) -> Decision:
    """Decide a version. If it equals the current one, nothing is written."""
    if command.keeps_version:
        return _set_always(view, command, principal)

    _check_command(view, command, principal)
    staged, stream = StagedView(view), _find_stream(view, command, principal)
    stored = _read_sections(view, stream) if stream else []
    forgotten_texts = set() if stream else _read_forgotten_texts(view, command, principal)
    if stream and command.always is None:
        command = command.model_copy(update={"always": is_always_document(stream)})
    if stream is None:
        opening = OpenStream(
            name=command.title, external_key=command.key, owner=command.owner, domain=command.domain or "user",
            metadata=_describe(command, 1),
        )  # fmt: skip
        staged.add_events(streams.open_stream(staged, opening, principal).events)
        stream = staged.item_by_root(view.next_dense)
    writer = _SectionWriter(staged, stream, command, principal)
    matches = _match_sections(stored, [(writer.describe(each, 0), each.text) for each in command.sections])
    orders = _choose_orders(
        [read_order(memory) if each and (memory := each.current_memory) else None for each in matches]
    )
    is_move = _is_move(stream, command) and len(stored) == sum(map(bool, matches))
    memories = [
        writer.keep(match, section, order)
        if match
        else writer.add(section, order, is_forgotten=section.text.strip() in forgotten_texts)
        for match, section, order in zip(matches, command.sections, orders, strict=True)
        if match or not is_move  # Somebody has forgotten or erased its event.
    ]
    writer.link([memory for memory in memories if memory])
    kept = {match.event.root for match in matches if match}
    for section in stored:
        if section.event.root not in kept:
            staged.add_events(decide(staged, RetireItem(id=section.event.id, reason=_REMOVED), principal).events)
    if stream.root < view.next_dense:
        version = int(str(read_document_details(stream).get("version", 0))) + bool(staged.events)
        change = ReviseItem(id=stream.id, set={"name": command.title, "metadata": _describe(command, version)})
        staged.add_events(items.revise_item(staged, change, principal).events)
    return Decision(tuple(staged.events), (stream.id,))


def _set_always(view: DecisionView, command: PutDocument, principal: Principal) -> Decision:
    stream = _require_document(view, command, principal)
    details = {name: value for name, value in read_document_details(stream).items() if name != "always"}
    if command.always:
        details["always"] = True

    change = ReviseItem(id=stream.id, set={"metadata": {**read_metadata(stream), DOCUMENT_KEY: details}})
    return Decision(items.revise_item(view, change, principal).events, (stream.id,))


def _require_document(view: DecisionView, command: DocumentCommand, principal: Principal) -> ItemState:
    stream = _find_stream(view, command, principal)
    if stream is None or not read_document_details(stream):
        raise RefusedError(not_found("document", command.key, "key"))
    return stream


def _is_move(stream: ItemState, command: PutDocument) -> bool:
    """Return whether a command has the file of the current version, at another place."""
    digest, sections, source = map(read_document_details(stream).get, ("digest", "sections", "source"))
    return bool(digest) and (digest, sections) == (command.digest, len(command.sections)) and source != command.source


def _read_forgotten_texts(view: DecisionView, command: PutDocument, principal: Principal) -> set[str]:
    """Return the sections whose memories were gone before the document left its collection. A file can be missing from
    its folder for a while, and nobody asks for them by bringing it back."""
    earlier = [
        stream
        for stream in (_list_streams(view, command, principal) if command.collection else ())
        if stream.retired and stream.domain == (command.domain or "user")
        if read_document_details(stream).get("collection") == command.collection
    ]
    if (stream := max(earlier, key=lambda each: each.died, default=None)) is None:
        return set()
    return {
        str(event.properties["content"]).strip()
        for event in map(view.item_by_root, view.stream_items(stream.root))
        if is_versioned(event) and event.died == stream.died
        if (memory := find_memory(view, event)) is None or memory.died < stream.died
    }


def _check_command(view: DecisionView, command: PutDocument, principal: Principal) -> None:
    validator = Validator(view.catalog, view.limits)
    if not _list_streams(view, command, principal):
        validator.check_key(command.key, "key")
    validator.check_name(command.title, "title")
    validator.check_limit("document_sections", len(command.sections), "sections")
    if not command.sections:
        validator.add_problem("EMPTY", "the document has no text", "sections", "to end it, use `removeDocument`")
    validator.raise_problems()
    for index, section in enumerate(command.sections):
        validator.check_text(section.text, f"sections[{index}].text")
        validator.check_limit("relations_per_command", len(section.links), f"sections[{index}].links")
        for number, link in enumerate(section.links):
            place = f"sections[{index}].links[{number}]"
            validator.check_text(link.target, f"{place}.target")
            if not 0 <= link.start < link.end <= len(section.text):
                validator.add_problem("INVALID_VALUE", "`start` and `end` are no part of the text", place)
    validator.raise_problems()


def _describe(command: PutDocument, version: int) -> dict[str, Value]:
    """Return the metadata of a document's stream."""
    details: dict[str, Value] = command.model_dump(include={"source", "collection", "digest"}, exclude_none=True)
    if command.always:
        details["always"] = True
    return {**(command.metadata or {}), DOCUMENT_KEY: details | {"version": version, "sections": len(command.sections)}}


def _list_streams(view: DecisionView, command: DocumentCommand, principal: Principal) -> list[ItemState]:
    """Return the streams that have or had a document's key. The organization's count, whoever has put them."""
    owner = find_owner(command.owner, principal, "owner")
    validator = Validator(view.catalog, view.limits)
    # A stored key may be longer than a new one.
    validator.check_name(command.key, "key", "text_characters")
    validator.raise_problems()
    is_shared = command.domain == "organization" and command.owner is None
    return [
        stream
        for stream in view.items_named(NameQuery(command.key, ("Stream",), frozenset([owner]), is_shared, limit=None))
        if stream.properties.get("external_key") == command.key
        if stream.owner == owner or read_document_details(stream)
    ]


def _find_stream(view: DecisionView, command: DocumentCommand, principal: Principal) -> ItemState | None:
    """Return the current stream with a document's key."""
    owner, streams_with_key = find_owner(command.owner, principal, "owner"), _list_streams(view, command, principal)
    candidates = [each for each in streams_with_key if not each.retired and each.valid_to > view.recorded_at]
    stream = min(
        candidates, key=lambda each: (each.domain != command.domain, each.owner != owner, each.root), default=None
    )
    # Without a domain, a private text must not become the next version of a shared document.
    if stream and stream.domain != (command.domain or stream.domain.replace("organization", "user")):
        message = f"`{command.key}` is in the domain `{stream.domain}`, which cannot be changed"
        raise RefusedError(conflict("EXTERNAL_KEY_TAKEN", message, "domain", "give that domain, or use another key"))
    return stream


def _read_sections(view: DecisionView, stream: ItemState) -> list[_StoredSection]:
    """Return the current sections in their order, or the paragraphs that an import has recorded from the same file."""
    events = [
        each
        for each in map(view.item_by_root, view.stream_items(stream.root))
        if each.kind == "Event" and not (each.retired or each.erased)
    ]
    sections = []
    for event in events:
        content, key = str(event.properties.get("content")), str(event.properties.get("external_key"))
        # The key of a paragraph was made before its indentation was removed, or a secret masked.
        digests = (digest_texts(str(stream.properties["external_key"]), indent + content) for indent in ("", " "))
        prefixes = "import:" if MASK in content else tuple(f"import:{digest}" for digest in digests)
        if is_section(event) or (key.startswith(prefixes) and "role" not in event.properties):
            sections.append(_StoredSection(event, find_memory(view, event)))
    if events and not sections and not read_document_details(stream):
        raise RefusedError(conflict("STREAM_EXISTS", "a conversation has this key", "key", "use another key"))
    return sorted(sections, key=lambda each: read_order(each.memory or each.event))


def _match_sections(
    stored: Sequence[_StoredSection], wanted: Sequence[tuple[Mapping[str, Value], str]]
) -> list[_StoredSection | None]:
    """Return for each metadata and text the stored section with these words under the same headings, if there is one.
    The paragraph of an imported note has no headings yet."""
    by_content: defaultdict[tuple[tuple[str, ...] | None, str], deque[_StoredSection]] = defaultdict(deque)
    for section in stored:
        if section.memory or is_versioned(section.event):  # An erased memory has lost its key.
            described = section.current_memory or section.event
            headings = _read_clean_headings(read_metadata(described)) if is_versioned(described) else None
            text = section.event.properties["content"] if is_versioned(section.event) else read_body(section.event)
            by_content[headings, str(text).strip()].append(section)
    queues = (
        by_content[_read_clean_headings(metadata), text.strip()] or by_content[None, text.strip()]
        for metadata, text in wanted
    )
    return [queue.popleft() if queue else None for queue in queues]


def _read_clean_headings(metadata: Mapping[str, Value]) -> tuple[str, ...]:
    """Stored headings may have escapes and anchors. A forgotten section with such headings must still match."""
    return tuple(map(clean_heading, read_headings(metadata)))


def _choose_orders(old: Sequence[float | None]) -> list[float]:
    """Return ascending numbers that keep the longest ascending series of the old ones: each change takes a version."""
    ends: list[int] = []
    before: dict[int, int] = {}
    for index, order in enumerate(old):
        if order is not None:
            length = bisect_left(ends, order, key=lambda end: old[end] or 0)
            before[index], ends[length : length + 1] = ends[length - 1] if length else -1, [index]
    anchors, index = {-1: 0.0}, ends[-1] if ends else -1
    anchors[len(old)] = (old[index] or 0 if ends else 0) + len(old) - index
    while index >= 0:
        anchors[index], index = old[index] or 0, before[index]
    orders: list[float] = []
    for (start, low), (end, high) in pairwise(sorted(anchors.items())):
        if (step := (high - low) / (end - start)) < _MIN_ORDER_GAP:
            return _choose_orders([None] * len(old))
        orders += (low + step * offset for offset in range(end - start))
    return orders[1:]


class _SectionWriter:
    """Adds the changes of the sections to `view`."""

    def __init__(self, view: StagedView, stream: ItemState, command: PutDocument, principal: Principal) -> None:
        self._view, self._stream, self._command = view, stream, command
        # A colleague's version of a shared document belongs to the document's owner, like an event of a shared stream.
        self._principal = Principal(principal.id, principal.owners | {stream.owner}, principal.admin)
        self._metadata = inherit_metadata(dict(command.metadata or {}), view.limits.inherited_metadata_bytes)
        # Sections share their title, source and headings, and looking for secrets in these is slow.
        self._clean_field = cache(clean_value)

    def describe(self, section: SectionInput, order: float) -> dict[str, Value]:
        """Return the metadata of a section."""
        command = self._command
        place = {
            "title": command.title,
            "headings": section.headings,
            "page": section.page,
            "source": command.source,
            LINKS_KEY: format_links(section.links, section.text),
            HEADING_MARKUP_KEY: section.heading_markup,
        }
        cleaned = {name: self._clean(value, name) for name, value in place.items() if value}
        return {**self._metadata, **cleaned, "order": order}

    def _clean(self, value: object, name: str) -> Value:
        if isinstance(value, tuple):
            return [self._clean_field(each) for each in value]
        cleaned: Value = self._clean_field(value, name) if isinstance(value, str) else clean_value(value, name)
        return cleaned

    def add(self, section: SectionInput, order: float, *, is_forgotten: bool) -> ItemState | None:
        view, stream, metadata = self._view, self._stream, self.describe(section, order)
        event = ItemRecorded(
            view.generate_id("evt"), view.next_dense, view.next_dense, 1, 0, "Event", stream.owner, stream.domain,
            view.recorded_at, stream=stream.root,
            properties={"content": section.text, "role": DOCUMENT_ROLE, "metadata": metadata},
        )  # fmt: skip
        view.add_events([event])
        text = format_header(metadata) + clean_text(section.text).text
        memory = Remember(
            text=text, owner=stream.owner, domain=stream.domain, external_key=event.id, metadata=metadata,  # type: ignore[arg-type]
            properties={"role": DOCUMENT_ROLE}, links=(Link(kind="DERIVED_FROM", target=event.id),),
            embedding=self._command.embeddings.get(text),
        )  # fmt: skip
        view.add_events(items.create_item(view, memory, self._principal).events)
        state = view.item_by_root(event.root + 1)
        if is_forgotten:
            view.add_events([ItemRetired(state.id, state.root, state.dense, 0, "it was forgotten before")])
        return None if is_forgotten else state

    def keep(self, stored: _StoredSection, section: SectionInput, order: float) -> ItemState | None:
        """Give the memory of an unchanged section its new place. A correction of its text stays."""
        memory, metadata = stored.current_memory, self.describe(section, order)
        if memory is None or (is_section(memory) and read_metadata(memory) == metadata):
            return memory
        text = format_header(metadata) + read_body(memory)
        change = ReviseItem(
            id=memory.id,
            set={"text": text, "role": DOCUMENT_ROLE, "metadata": metadata},
            embedding=self._command.embeddings.get(text),
        )
        self._view.add_events(items.revise_item(self._view, change, self._principal).events)
        if not is_section(memory):
            self._retire_speakers_facts(stored.event)
        return memory

    def _retire_speakers_facts(self, event: ItemState) -> None:
        """Forget what an imported note alone has told about "the user": its "I" is nobody's now."""
        view = self._view
        for fact in map(view.item_by_root, dict.fromkeys(neighbours(view, "DERIVED_FROM", event.root, "in"))):
            is_users = fact.kind == "Fact" and str(fact.properties.get("text")).lower().startswith(THE_USER)
            is_own = (fact.owner, fact.domain) == (event.owner, event.domain) and not fact.retired
            if is_users and is_own and set(neighbours(view, "DERIVED_FROM", fact.root)) == {event.root}:
                retirement = RetireItem(id=fact.id, reason="a document has told it")
                view.add_events(items.retire_item(view, retirement, self._principal).events)

    def link(self, memories: Sequence[ItemState]) -> None:
        """Let each memory follow the one before it, and no other of the document."""
        view = self._view
        for previous, memory in zip([None, *memories], memories, strict=False):
            wanted, followed = [previous.root] if previous else [], neighbours(view, "FOLLOWS", memory.root)
            for relation in view.relations_at(memory.root) if followed and followed != wanted else ():
                is_order = (
                    relation.kind == "FOLLOWS" and relation.source == memory.root and relation.target not in wanted
                )
                if is_order and view.item_by_root(relation.target).stream == memory.stream:
                    view.add_events([RelationRetired(relation.id, relation.root, relation.row)])
            if previous and previous.root not in followed:
                link = Relate(source=memory.id, kind="FOLLOWS", target=previous.id)
                view.add_events(relations.create_relation(view, link, self._principal).events)
