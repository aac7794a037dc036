"""Complete the requests that forget or erase something by hand with what else tells it.

These are the sentences that state or repeat it, and for an erasure the messages that have these echoes, and the items
that are withheld for repeating its words: afterwards, nothing could tell them.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.version_columns import Columns
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.database.write.decide.message_versions import WITHDRAWN
from engine.embedding.passage_embedding import embed_accepted_texts
from engine.memory.forgetting.item_sentences import ItemSentences
from engine.memory.withholding.prompt_view import find_withheld_echoes
from engine.model.command_parsing import parse_command
from engine.model.commands import (
    AcceptProposal,
    Command,
    CommandRequest,
    Curate,
    EraseItem,
    RememberFact,
    RetireItem,
    SentenceRemoval,
)
from engine.model.documents import is_section
from engine.model.key_scopes import item_scope
from engine.model.principal import CONSOLIDATION_ID, INTERNAL_PREFIX, RETENTION_ID, Principal
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.corrections import remove_sentences
from memql.errors import Refusal
from memql.types.values import to_json


def may_remove_sentences(request: CommandRequest) -> bool:
    """Return whether `add_removals` may find any. What the server forgets, as by a retention rule, takes none along."""
    command = request.command
    if request.principal.id in (CONSOLIDATION_ID, RETENTION_ID):
        return False
    if isinstance(command, EraseItem):
        return bool(command.author or command.id or command.ids)
    steps = _list_steps(command)
    return any(isinstance(step, AcceptProposal) or _takes_sentences(step) or _takes_echoes(step) for step in steps)


def add_removals(view: ReadView, requests: Sequence[CommandRequest]) -> Iterator[CommandRequest]:
    """Yield the requests of the view's principal with their `removals` and `echoes`. They will be decided in this
    order."""
    finder, texts = ItemSentences(view), dict[str, str]()
    for request in requests:
        forgotten = _find_forgotten(view, request.command)
        found = [each for item, command in forgotten for each in _find_sentences(finder, item, command)]
        echoes: dict[int, int] = {}
        for event, item, own_sentences in _find_echoes(view, finder, request.command):
            echoes.setdefault(event.root, item.root)
            found += own_sentences

        sentences: dict[str, list[str]] = {}
        for memory, own in found:
            texts.setdefault(memory.id, str(memory.properties["text"]))
            sentences.setdefault(memory.id, []).extend(own)
        texts |= {id_: remove_sentences(texts[id_], own) for id_, own in sentences.items()}
        removals = [_create_removal(view, id_, own, texts[id_]) for id_, own in sentences.items()]
        yield replace(request, removals=removals, echoes=echoes)


def find_echoes(view: ReadView, command: EraseItem) -> dict[int, int]:
    """Return the `echoes` that the request of a command would have."""
    found = list(_find_echoes(view, ItemSentences(view), command))
    return {event.root: item.root for event, item, _ in reversed(found)}


def list_unread_owners(columns: Columns, requests: Sequence[CommandRequest]) -> frozenset[str]:
    """Return the owners of the echoes that consolidation has yet to read. Their memories would quote them."""
    progress = columns.state.get("consolidated", {})
    roots = (root for request in requests for root in request.echoes)
    unread = (root for root in roots if root > progress.get(int(columns.column("stream")[root]), 0))
    return frozenset(columns.get_name(int(columns.column("owner")[root])) for root in unread)


def _find_echoes(
    view: ReadView, finder: ItemSentences, command: Command
) -> Iterator[tuple[ItemState, ItemState, list[tuple[ItemState, list[str]]]]]:
    """Yield the messages that repeat what a command erases, or the messages that it forgets, each with that item and
    the sentences that it loses."""
    if isinstance(command, EraseItem):
        items = _list_erased(view, command)
        ids = {item.id for item in items}
    else:
        items = _list_forgotten_messages(view, command)
        ids = {_read_event_id(item) for item in items}

    for item in (item for item in items[: view.limits.erased_items] if not is_section(item)):
        yield from ((event, item, sentences) for event, sentences in finder.find_repeating_events(item, ids))


def _list_erased(view: ReadView, command: EraseItem) -> list[ItemState]:
    """Return the items that a command selects, with the messages of those that are conversations."""
    columns = view.scope.columns
    count = view.scope.count
    if command.author:
        roots = []
        versions = columns.find_versions("author", command.author, count)
    else:
        roots = [view.root_of(id_) for id_ in (command.id, *command.ids) if id_]
        versions = columns.by_stream.find([root for root in roots if root], count)

    events = versions[columns.are_of_kinds(versions, ["Event"]) & ~columns.are_put_sections(versions)]
    roots += np.unique(columns.column("root")[events]).tolist()

    principal = view.scope.principal
    return [it for it in view.last_known_items(roots) if not it.erased and principal.can_erase(it.owner, it.domain)]


def _list_forgotten_messages(view: ReadView, command: Command) -> list[ItemState]:
    """Return the messages, and the memories of messages, that a command forgets with their echoes."""
    # The server's own commands name all that they hide.
    if view.scope.principal.id.startswith(INTERNAL_PREFIX):
        return []
    targets = (item for item, target in _find_targets(view, command) if _takes_echoes(target))
    return [item for item in targets if not item.retired and _read_event_id(item)]


def _read_event_id(item: ItemState) -> str:
    """Return the ID of an event, or of the one that a memory quotes; nothing for any other item, such as a note."""
    id_ = str(item.properties.get("external_key")) if item.kind == "Memory" else item.id
    return id_ if id_.startswith("evt_") else ""


def _find_sentences(
    finder: ItemSentences, item: ItemState, command: RetireItem
) -> Iterator[tuple[ItemState, list[str]]]:
    if command.sentence is None:
        yield from finder.find_all(item)
        yield from finder.find_notes(item) if command.echoes else ()
    elif item.kind == "Memory":
        yield from finder.find_quoted(item, command.sentence, has_echoes=command.echoes is not False)


def _create_removal(view: ReadView, memory: str, sentences: Sequence[str], rest: str) -> SentenceRemoval:
    """An embedder that fails doesn't prevent forgetting: the rest gets its vector when the tenant is next opened."""
    results = embed_accepted_texts(view.embedder, [rest]) if view.embedder and rest else [None]
    embedding = results if isinstance(results, Refusal) else results[0]
    return SentenceRemoval(memory, sentences, rest, None if isinstance(embedding, Refusal) else embedding)


def _find_forgotten(view: ReadView, command: Command) -> Iterator[tuple[ItemState, RetireItem]]:
    """Yield the items whose sentences go, each with its command."""
    # Whoever records a fact in place of another one has nothing against its sentence.
    replaces_facts = any(isinstance(step, RememberFact) for step in _list_steps(command))
    for item, target in _find_targets(view, command):
        is_gone = item.erased if isinstance(command, EraseItem) and item.kind == "Fact" else item.retired
        if _takes_sentences(target) and (target.echoes or target.sentence or not replaces_facts) and not is_gone:
            yield item, target


def _find_targets(view: ReadView, command: Command) -> Iterator[tuple[ItemState, RetireItem]]:
    """Yield the items that a command forgets and that may take something along, each with its step."""
    for step in _list_steps(command):
        target = _read_proposed(view, step) if isinstance(step, AcceptProposal) else step
        if isinstance(target, RetireItem) and (_takes_sentences(target) or _takes_echoes(target)):
            scope = item_scope(target.kind or "Memory", target.owner or view.scope.principal.id)
            root = view.root_of(target.id) if target.id else view.index.root_by_key(scope, target.key or "")
            yield from ((item, target) for item in view.last_known_items([root]))


def _read_proposed(view: ReadView, command: AcceptProposal) -> Command | Refusal | None:
    proposal = view.item(command.id) if command.id else None
    if proposal is None or proposal.properties.get("command") != RetireItem.__name__:
        return None
    return parse_command(RetireItem.__name__, to_json(proposal.properties.get("input")))


def _takes_sentences(command: Command) -> bool:
    if not isinstance(command, RetireItem):
        return False
    if command.sentence is not None:
        return True
    is_derived = str(command.id).startswith(("fact_", "ins_")) or command.kind in ("Fact", "Insight")
    return is_derived and not command.keep_derived if command.echoes is None else command.echoes


def _takes_echoes(command: Command) -> bool:
    """Return whether a command may forget a whole message with its echoes."""
    if not isinstance(command, RetireItem) or command.sentence is not None:
        return False
    is_message = command.id.startswith(("evt_", "mem_")) if command.id else command.kind in (None, "Event", "Memory")
    if command.echoes is not None:
        return is_message and command.echoes
    # A message that an application takes back, as for a retry, is no secret.
    return is_message and not command.keep_derived and command.reason != WITHDRAWN


def _list_steps(command: Command) -> Sequence[Command]:
    if isinstance(command, EraseItem):  # Erasing hides all that forgetting would.
        return [RetireItem(id=id_) for id_ in (command.id, *command.ids) if id_]
    return command.steps if isinstance(command, Curate) else (command,)


def add_withheld_echoes(tenant: TenantInterface, request: CommandRequest) -> CommandRequest:
    """Return the request with its `withheld` items. Raise `RefusedError` if they can't be read now."""
    command = request.command
    if not (isinstance(command, EraseItem) and tenant.catalog.settings.withheld_labels):
        return request
    try:
        erased = [each.item for each in tenant.plan_erasure(command, request.principal).erased]
    except RefusedError:  # The committer refuses it too, unless it repeats a request that has succeeded.
        return request
    roots, echoes = {item.root for item in erased}, set[int]()
    for owner in {item.owner for item in erased if item.kind in ("Memory", "Fact")} - {command.owner or ""}:
        principal, own = Principal(CONSOLIDATION_ID, frozenset([owner]), receives_grants=False), None
        while own is None:  # One read screens a limited amount of text.
            with tenant.read_view(principal, ANY_TIME) as view:
                own = find_withheld_echoes(view, roots)
        echoes |= own
    return replace(request, withheld=sorted(echoes - roots))
