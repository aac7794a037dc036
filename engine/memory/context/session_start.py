"""What a context has beside the pinned lines if nothing is asked: lasting decisions, where the last session of a
project ended, and what has got past recurring errors of tools."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import accumulate, takewhile

from engine.database.read.edited_messages import sort_memories
from engine.database.search.weights import SOURCE_SCORES
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft
from engine.memory.context.lesson_lines import list_recurring
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.packer import Offer
from engine.memory.context.pinned_lines import quote_statement
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection
from engine.memory.context.state_lines import StateLine
from engine.memory.context.statements.own_statements import OwnStatements
from engine.memory.lessons.stored import list_candidates, read_lessons
from engine.model.documents import is_section, read_metadata
from engine.model.instruction_scope import RequestedScope, is_in_scope, read_scope
from engine.model.time_zones import to_zone
from engine.text.labels.labels import Act
from engine.text.roles import read_role
from memql.syntax.quoting import quote_string

_READ_MEMORIES = 50
_REQUEST_CHARACTERS, _REPLY_CHARACTERS = 200, 400
_MIN_REQUEST_TERMS, _MIN_REPLY_TERMS = 4, 6
"""Words with a meaning below which a message says nothing without its session, such as "fix 4" and "Done"."""


def offer_session_start(
    selection: Selection, draft: Draft, request: Request, own: OwnStatements, general: OwnStatements
) -> Iterator[Offer]:
    """`own` has the statements that pass the filter, and `general` also those outside of the request's scope."""
    score = SOURCE_SCORES["start of a session"]
    for sentence in _list_decisions(general, request.scope):
        yield Offer(score, partial(selection.add_sentence, sentence))

    for line in (*_describe_last_session(own.corpus, own), *_list_lessons(own.corpus, request)):
        yield Offer(score, partial(_add_line, draft, line))


def _add_line(draft: Draft, line: StateLine) -> bool:
    return draft.add_state([line], draft.limit)


def _list_decisions(own: OwnStatements, scope: RequestedScope) -> Iterator[Sentence]:
    quotations = {each.sentence: quote_statement(own.corpus, each)[0] for each in own.read([Act.DECISION])}
    for sentence in sorted({*quotations, *own.read_decided()}, key=lambda it: (it.message.order, it.number))[::-1]:
        if is_in_scope(sentence.message.item, scope):
            yield quotations.get(sentence, sentence)


def _describe_last_session(corpus: Corpus, own: OwnStatements) -> Iterator[StateLine]:
    """Yield the agent's last report in a project, with the request for it."""
    messages = _read_last_messages(corpus, own)
    if not messages or read_role(messages[-1].role) != "assistant" or "project" not in read_scope(messages[-1].item):
        return
    reply, requests = messages[-1], [each for each in messages if each.is_by_person]
    requests = [each for each in requests if len(each.terms) >= _MIN_REQUEST_TERMS]
    if len(find_terms(report := _shorten(reply, _REPLY_CHARACTERS))) < _MIN_REPLY_TERMS:
        return
    rows = [f"The user's last request: “{_shorten(each, _REQUEST_CHARACTERS)}”" for each in requests]
    rows.append(f"The agent's last reply: “{report}”")
    items = [each.item for each in (reply, *requests)]
    query = f"MATCH (m:Memory) WHERE m.id IN [{', '.join(quote_string(each.id) for each in items)}] RETURN m.text"
    heading = (
        f"Where the last session ended, on {to_zone(reply.item.valid_from, corpus.zone).date()} (not a task for now)"
    )
    yield StateLine(rows, items, query, heading)


def _list_lessons(corpus: Corpus, request: Request) -> Iterator[StateLine]:
    view = corpus.view
    versions = list_candidates(view, view.scope.principal.id)
    if not len(versions) or request.filter_insights is None:
        return

    lessons = read_lessons(view, versions[request.filter_insights()[versions]])
    yield from list_recurring(view, lessons, corpus.zone)


def _read_last_messages(corpus: Corpus, own: OwnStatements) -> Sequence[Message]:
    """Return the last two messages of the last conversation. The hook's accounts of commands are none."""
    view = corpus.view
    versions = corpus.select(corpus.select_memories(own.items.versions, view.scope.principal.id))
    versions = sort_memories(view, versions[view.scope.columns.column("stream")[versions] > 0])[-_READ_MEMORIES:]
    said = [each for each in view.items(versions) if not is_section(each) and "command" not in read_metadata(each)]
    return corpus.messages.read([each.dense for each in said if each.stream == said[-1].stream][-2:])


def _shorten(message: Message, max_characters: int) -> str:
    """Return the first whole sentences, without code and tables."""
    prose = [each.text for each in message.sentences if each.is_prose and not each.text.startswith("|")]
    count = len(list(takewhile(lambda length: length <= max_characters, accumulate(map(len, prose)))))
    while count > 1 and prose[count - 1].rstrip("*").endswith(":"):
        count -= 1
    return " ".join(prose[: max(count, 1)])[: max_characters + count] + " …" * (count < len(prose))
