"""Decide commands on streams, and on the events that are appended to them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from engine.database.write.decide.decision import Decision, DecisionView, find_owner
from engine.database.write.decide.earlier_events import inherits_transcript_only, mark_group_member
from engine.database.write.decide.external_keys import find_key_holder
from engine.database.write.decide.items import revise_item
from engine.database.write.decide.message_versions import find_earlier_version, is_withdrawn, replace_versions
from engine.database.write.decide.resent_messages import ResentMessages, mark_copies
from engine.database.write.decide.validation import MAX_PROBLEMS, Validator
from engine.model.commands import EventInput, OpenStream, RecordEvents, ReviseItem
from engine.model.events import ItemRecorded, StateFolded
from engine.model.key_scopes import event_scope, item_scope
from engine.model.messages import inherit_metadata
from engine.model.pleas import OFF_RECORD_STATE
from engine.model.principal import Principal
from engine.model.record_format import SkippedEvent
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.model.time_zones import TIME_ZONE_KEY, offset_in, read_zone
from engine.model.tombstones import FICTIONAL_STATE, KEPT_OUT_STATE, digest_stream_key
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import FICTION, FICTION_STATE
from memql.errors import Problem, Refusal, conflict, invalid, not_found
from memql.text.cleaning import clean_json, clean_message, clean_text
from memql.types.values import FOREVER, Value


def open_stream(view: DecisionView, command: OpenStream, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    validator.check_name(command.name, "name")
    validator.check_key(command.external_key, "external_key")
    owner = find_owner(command.owner, principal, "owner")
    values = {"external_key": command.external_key or command.name, "name": command.name, "metadata": command.metadata}
    properties = validator.check_properties("Stream", view.catalog.kinds["Stream"].properties, values, "")
    validator.check_size(properties, "metadata")
    validator.raise_problems()
    place = "external_key" if command.external_key else "name"
    stream = _create_stream(view, owner, command.domain, properties, place, principal)
    return Decision((stream,), (stream.id,))


def _create_stream(
    view: DecisionView, owner: str, domain: str, properties: Mapping[str, Value], place: str, principal: Principal
) -> ItemRecorded:
    """Return the event that creates a stream. Its external key must be free among the streams of the owner."""
    key = properties["external_key"]
    if holder := find_key_holder(view, "Stream", owner, str(key), view.recorded_at, principal, replaces=True):
        message = f"`{owner}` has a stream `{key}` already, in the domain `{holder.domain}`"
        raise RefusedError(conflict("STREAM_EXISTS", message, place, "record into it"))
    dense = view.next_dense
    return ItemRecorded(
        view.generate_id("str"), dense, dense, 1, 0, "Stream", owner, domain, view.recorded_at,
        properties={name: value for name, value in properties.items() if value is not None},
    )  # fmt: skip


@dataclass(slots=True)
class TargetStream:
    """The stream that events are appended to. `creation` is the event that creates it, if it does not exist yet."""

    root: int
    owner: str
    domain: str
    creation: ItemRecorded | None
    metadata: Mapping[str, Value] = field(default_factory=dict)
    """What its new events inherit."""
    consolidate: bool = True
    fiction: bool = False


def record_events(view: DecisionView, command: RecordEvents, principal: Principal) -> Decision:
    """Append all events, or none; with `on_error` skip, all that have no error. An event whose external key and content
    already exist in the stream is not repeated; its existing id is returned. One with the `message_id` of an earlier
    event replaces that."""
    validator = Validator(view.catalog, view.limits)
    if not command.events and command.consolidate_stream is None and command.fiction is None:
        raise RefusedError(invalid("EMPTY", "there are no events here", "events", "send at least one"))
    validator.check_limit("events_per_command", len(command.events), "events")
    target = find_stream(view, command.stream, command.domain, principal, validator)
    refusals = {-1: refusal} if (refusal := validator.refusal()) else {}
    switches = _find_switches(view, target, command)
    stream_version = _switch_stream(view, target, switches, principal) if switches else target.creation
    batch = _EventBatch(view, target, principal, [stream_version] if stream_version else [])
    stream = target.creation or view.item_by_root(target.root)
    resent = ResentMessages(view, stream, () if refusals else command.events)
    for index, entry in enumerate(command.events if refusals else mark_copies(view, stream, command.events)):
        try:
            if index in resent.known:
                batch.add_known(entry, resent.known[index])
            else:
                batch.add(entry.model_copy(update={"consolidate": False}) if index in resent.doubtful else entry)
        except RefusedError as error:
            problems = (replace(each, place=f"events[{index}].{each.place}") for each in error.refusal.problems)
            refusals[index] = replace(error.refusal, problems=tuple(problems))
    if refusals and (command.on_error == "fail" or -1 in refusals):
        raise RefusedError(_merge_refusals(refusals, command.events))
    skipped_events = tuple(
        SkippedEvent(index, command.events[index].external_key, refusal.problems) for index, refusal in refusals.items()
    )
    replacements = replace_versions(view, batch.new_events, [*batch.edits.values()], principal) if batch.edits else []
    events = (*batch.new_events, *replacements) if batch.ids or switches else ()
    if command.consolidate_stream and view.state_values(OFF_RECORD_STATE).get(target.root):
        events = (*events, StateFolded({OFF_RECORD_STATE: ((target.root, 0.0),)}, {}))
    return Decision(events, tuple(batch.ids), skipped_events)


def _find_switches(view: DecisionView, target: TargetStream, command: RecordEvents) -> dict[str, Value]:
    """Return the properties of the stream that the command changes."""
    change: dict[str, Value] = {}
    for name, place in (("consolidate", "consolidate_stream"), (FICTION, FICTION)):
        if (value := getattr(command, place)) not in (None, getattr(target, name)):
            if view.catalog.is_redeclared("Stream", name):
                message = f"the tenant has declared `{name}` of streams with another type"
                raise RefusedError(invalid("INVALID_TYPE", message, place, "set `consolidate` of each event"))
            change[name] = value
    return change


def index_fiction(decision: Decision) -> Decision:
    """Add a state value for each stream that becomes fiction, so that reads find these without loading any other."""
    marks = tuple(
        (event.root, 1.0)
        for event in decision.events
        if type(event) is ItemRecorded and event.kind == "Stream" and event.properties.get(FICTION) is True
    )
    return replace(decision, events=(*decision.events, StateFolded({FICTION_STATE: marks}, {}))) if marks else decision


def _switch_stream(
    view: DecisionView, target: TargetStream, change: dict[str, Value], principal: Principal
) -> ItemRecorded:
    """Change properties of the target, and return the version of its stream that records this."""
    target.consolidate = bool(change.get("consolidate", target.consolidate))
    if target.creation:
        return replace(target.creation, properties={**target.creation.properties, **change})
    (version,) = revise_item(view, ReviseItem(id=view.item_by_root(target.root).id, set=change), principal).events
    assert isinstance(version, ItemRecorded)
    return version


def _merge_refusals(refusals: Mapping[int, Refusal], events: Sequence[EventInput]) -> Refusal:
    """Return one refusal with the problems of all events, each with the event's external key. The index -1 is the
    command itself."""
    problems: list[Problem] = []
    for index, refusal in refusals.items():
        key = events[index].external_key if index >= 0 else None
        suffix = f" (external key `{key[:80]}`)" if key and "external key" not in refusal.problems[0].message else ""
        problems += (replace(problem, message=problem.message + suffix) for problem in refusal.problems)
    return Refusal(next(iter(refusals.values())).reason, tuple(problems[:MAX_PROBLEMS]))


@dataclass(slots=True)
class _EventBatch:
    """The events of one command that are appended to a stream. `new_events` may begin with a version of it."""

    view: DecisionView
    target: TargetStream
    principal: Principal
    new_events: list[ItemRecorded]
    ids: list[str] = field(default_factory=list)
    edits: dict[int, tuple[ItemState, ItemRecorded]] = field(default_factory=dict)
    """Each earlier version with the event that replaces it, by its root."""
    _by_key: dict[str, ItemRecorded | ItemState] = field(default_factory=dict)

    def add_known(self, entry: EventInput, id_: str) -> None:
        """Add the id of the event that an entry repeats. Later entries may reply to it by its key."""
        self.ids.append(id_)
        if entry.external_key is not None and (event := self.view.item(id_)):
            self._by_key[entry.external_key] = event

    def add(self, entry: EventInput) -> None:
        """Add an event, or only the id of the existing one with its external key. Raise `RefusedError` if it has an
        error. Its places are relative to the event."""
        view, stream = self.view, self.target.root
        validator = Validator(view.catalog, view.limits)
        properties = _check_event(view, validator, entry)
        occurred_at = validator.resolve_time(entry.occurred_at, view.recorded_at, "occurred_at")
        valid_to = validator.resolve_time(entry.valid_to, FOREVER, "valid_to")
        key = entry.external_key
        existing_event = self._find_existing_event(key) if key is not None and not validator.refusal() else None
        # An event that is sent again after its end is known, not invalid.
        if valid_to <= occurred_at and not existing_event:
            hint = "give a time after `occurred_at`, which is now by default"
            validator.add_problem("BAD_TIME", "the event would end before it happened", "valid_to", hint)
        if entry.reply_to is not None:
            replied_event: ItemRecorded | ItemState | None
            if (reply_key := entry.reply_to.key) is not None:  # Keys of events are only unique in their stream.
                replied_event = self._find_existing_event(reply_key)
            else:
                context = ReferenceContext("reply_to", ("Event",))
                replied_event = resolve_reference(view, entry.reply_to, self.principal, context)
            if replied_event is None:
                hint = "an event's id, or an external key in this stream"
                validator.add_problem("NOT_FOUND", f"no event `{entry.reply_to.text}`", "reply_to", hint)
            else:
                properties["reply_to"] = replied_event.id
        validator.raise_problems()
        if existing_event:
            if not existing_event.erased and _has_other_content(existing_event, properties):
                message = f"another event of this stream has the external key `{key}`"
                hint = "events cannot be changed; use another key"
                raise RefusedError(conflict("EXTERNAL_KEY_TAKEN", message, "external_key", hint))
            self.ids.append(existing_event.id)
            return
        if self.target.metadata:
            own_metadata = properties.get("metadata")
            properties["metadata"] = {
                **self.target.metadata,
                **(own_metadata if isinstance(own_metadata, dict) else {}),
            }
        properties |= mark_group_member(view, stream, self.new_events, properties)
        earlier = find_earlier_version(view, stream, self.target.owner, properties)
        if not self.target.consolidate or inherits_transcript_only(view, stream, self.new_events, entry, earlier):
            properties["consolidate"] = False
        if earlier and entry.occurred_at is None and earlier.valid_from < valid_to:
            # A mended typo is no news: what was said after the message still comes after it.
            occurred_at = earlier.valid_from
            properties |= {name: earlier.properties[name] for name in earlier.properties.keys() & {"utc_offset"}}
        if "utc_offset" not in properties and self.target.domain != "organization":
            properties |= _find_local_offset(view, self.target.owner, occurred_at)
        dense = view.next_dense + len(self.new_events)
        event = ItemRecorded(
            view.generate_id("evt"), dense, dense, 1, 0, "Event", self.target.owner, self.target.domain, occurred_at,
            valid_to, stream=stream, properties=properties,
        )  # fmt: skip
        self.new_events.append(event)
        self.ids.append(event.id)
        if key is not None:
            self._by_key[key] = event
        if earlier:
            self.edits[earlier.root] = earlier, event

    def _find_existing_event(self, key: str) -> ItemRecorded | ItemState | None:
        if key in self._by_key:
            return self._by_key[key]
        root = self.view.root_by_key(event_scope(self.target.root), key)
        event = self.view.item_by_root(root) if root else None
        return None if event and is_withdrawn(self.view, event) else event


def _find_local_offset(view: DecisionView, owner: str, occurred_at: int) -> dict[str, Value]:
    """Return the property `utc_offset` for that time in the owner's zone; nothing without a zone, or at UTC."""
    root = view.root_by_key(item_scope("Entity", owner), TIME_ZONE_KEY)
    zone = read_zone(view.item_by_root(root)) if root else None
    return {"utc_offset": offset} if zone and (offset := offset_in(zone, occurred_at)) else {}


def find_stream(
    view: DecisionView, reference: ItemReference, default_domain: str, principal: Principal, validator: Validator
) -> TargetStream:
    """Return the stream to record into. A key that names none creates it."""
    stream = resolve_reference(view, reference, principal, ReferenceContext("stream", ("Stream",)))
    # The marks outlast a forgotten stream: frameworks shorten a session by clearing it and adding its messages again.
    consolidate = stream is None or stream.properties.get("consolidate") is not False
    fiction = stream is not None and stream.properties.get(FICTION) is True
    is_unknown = stream is None or stream.erased
    if stream and reference.key is not None and (stream.retired or stream.valid_to <= view.recorded_at):
        stream = None  # Its key is free for a new stream.
    if stream is not None:
        if stream.retired:
            raise RefusedError(conflict("RETIRED", "this stream was retired", "stream", "record into another one"))
        metadata = inherit_metadata(stream.properties.get("metadata"), view.limits.inherited_metadata_bytes)
        return TargetStream(stream.root, stream.owner, stream.domain, None, metadata, consolidate, fiction)
    if reference.key is None:
        raise RefusedError(not_found("stream", reference.text, "stream"))
    validator.check_key(reference.key, "stream.key")
    owner, domain = find_owner(reference.owner, principal, "stream.owner"), reference.domain or default_domain
    if is_unknown:  # They outlast an erased one too.
        digest = digest_stream_key(owner, domain, reference.key)
        consolidate = digest not in view.state_values(KEPT_OUT_STATE).values()
        fiction = digest in view.state_values(FICTIONAL_STATE).values()
    properties: dict[str, Value] = {"external_key": reference.key, "name": reference.key[: view.limits.name_characters]}
    properties |= {} if consolidate else {"consolidate": False}
    properties |= {FICTION: True} if fiction else {}
    creation = _create_stream(view, owner, domain, properties, "stream", principal)
    return TargetStream(creation.root, owner, domain, creation, consolidate=consolidate, fiction=fiction)


def _check_event(view: DecisionView, validator: Validator, entry: EventInput) -> dict[str, Value]:
    """Check an event and return its properties."""
    if entry.payload is None or entry.content.strip():
        validator.check_text(entry.content, "content")
    else:
        validator.check_limit("text_characters", len(entry.content), "content")
    validator.check_name(entry.role, "role")
    validator.check_name(entry.author, "author")
    validator.check_key(entry.external_key, "external_key")
    validator.check_key(entry.message_id, "message_id")
    validator.check_fraction(entry.importance, "importance")
    properties: dict[str, Value] = {"content": entry.content}
    for name in ("role", "author", "external_key", "message_id", "importance"):
        if (value := getattr(entry, name)) is not None:
            properties[name] = value
    if entry.occurred_at and (offset := entry.occurred_at.utcoffset()):
        properties["utc_offset"] = int(offset.total_seconds())
    if entry.consolidate is False:
        properties["consolidate"] = False
    if entry.metadata or entry.payload is not None:
        values = {"metadata": entry.metadata or None, "payload": entry.payload}
        checked = validator.check_properties("Event", view.catalog.kinds["Event"].properties, values, "")
        properties |= {name: value for name, value in checked.items() if value is not None}
        validator.check_size(properties, "metadata" if entry.payload is None else "payload")
    return properties


def _has_other_content(event: ItemRecorded | ItemState, properties: dict[str, Value]) -> bool:
    """Return whether an existing event has another content, payload, role or author. A masked copy is the same event:
    it may have been recorded before its sender masked secrets."""
    old = event.properties
    changed = {name for name in ("content", "payload", "role", "author") if old.get(name) != properties.get(name)}
    content = str(old.get("content"))
    if "content" in changed and properties["content"] in (clean_text(content).text, clean_message(content).text):
        changed.remove("content")
    if "payload" in changed and properties.get("payload") == clean_json(str(old.get("payload"))):
        changed.remove("payload")
    return bool(changed)
