# Generated from user.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous access to the memory of one user."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from types import EllipsisType
from typing import Any, Unpack

from . import operations
from .answers import Answer, AnswerOptions, Feedback, to_answer_input
from .connection_sync import Connection
from .context_sync import Context
from .conversation_sync import PAGE_SIZE, Conversation
from .core.protocol import Document
from .failed_calls import describe_failure
from .grants import Grant
from .messages import Messages, read_recent_turns
from .parameters import to_parameters
from .queries_sync import Queries
from .questions import Question, read_question
from .results import Added, Change, Changes, Erased, Hits, Item, Profile
from .tool_definitions import ToolOptions
from .tools_sync import Tools
from .tracked_items import STATEMENT_FILTER, UNFINISHED, Amount, Goal, Status, Task, Thread, to_status_filter
from .variables import Lifetime, Where, to_expiry, to_filter, to_reference, without_none

DEFAULT_CONVERSATION = "default"
ANSWER_PAGE_SIZE = 20
"""Each answer comes with its sources."""
TRACKED_PAGE_SIZE = 50
"""Each task, goal, amount or thread comes with its sentences."""
_SOONEST_FIRST = [{"field": "DUE_AT"}, {"field": "VALID_FROM"}]
_NEWEST_FIRST = [{"field": "RECORDED_AT", "direction": "DESC"}]


class User(Queries):
    """The memory of one user or agent. It shows their own items and the organization's, and changes only their own.
    `Database.user` returns it."""

    def __init__(self, connection: Connection, id: str, name: str | None, time_zone: str | None = None) -> None:
        super().__init__(connection.acting_for(id))
        self.id = id
        self.name = name
        self.time_zone = self._connection.unsent_time_zone = time_zone

    def __repr__(self) -> str:
        return f"<user {self.id!r} at {self._connection.url}>"

    def __eq__(self, other: object) -> bool:
        """Return whether it is the same user of the same `Database`."""
        if not isinstance(other, User):
            return NotImplemented
        return other.id == self.id and other._connection.state is self._connection.state

    def __hash__(self) -> int:
        return hash(self.id)

    # Writing

    def add(
        self,
        messages: Messages,
        *,
        conversation: str = DEFAULT_CONVERSATION,
        metadata: Mapping[str, Any] | None = None,
        expires: Lifetime | None = None,
        consolidate: bool = True,
    ) -> Added:
        """Record what was said. The server derives memories and facts from it, and the next read includes them.

        >>> ann.add("I am allergic to peanuts.")
        >>> ann.add([{"role": "user", "content": "Hi"}, completion.choices[0].message], conversation="c1")

        `messages` is a text, a message or a list of them, and `conversation` the key of their conversation. Pass all of
        it, or its last messages: only what is new is recorded. Tool calls and their results are kept, but become no
        memories. System messages are left out. `where` finds them by their `metadata`. After `expires`, a time or a
        duration, the messages and what was derived from them are hidden.

        If `consolidate` is false, they are only kept in the transcript. So is a single message that has
        `"consolidate": False`, with the assistant's reply to it.
        """
        return self.conversation(conversation).add(
            messages, metadata=metadata, expires=expires, consolidate=consolidate
        )

    def conversation(self, key: str = DEFAULT_CONVERSATION) -> Conversation:
        """Return the conversation with this `key`. Its first message creates it."""
        return Conversation(self._connection, key, self.name)

    def update(
        self,
        id: str,
        text: str | None = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        expires: Lifetime | None = None,
        reason: str | None = None,
    ) -> Item:
        """Correct the memory, fact or statement `id`, and return its new version. The earlier one stays in its
        `history`. `text`, `metadata` and the end of its validity, `expires`, are replaced if given. `reason` goes to
        the audit log."""
        properties = without_none(text=text, metadata=metadata) or None
        fields = without_none(id=id, set=properties, validTo=to_expiry(expires), reason=reason)
        return Item.parse((self._connection.execute(operations.CORRECT, {"input": fields}))["result"]["item"])

    def forget(
        self,
        id: str | None = None,
        *,
        key: str | None = None,
        reason: str | None = None,
        echoes: bool | None = None,
        sentence: str | None = None,
    ) -> None:
        """Forget the item `id`, or the memory with a `key`, with a `reason` for the audit log. No read finds it any
        more; it stays in the history, and can be undone. A fact, a message or its memory takes along the
        assistant's sentences that repeat it, and a fact its own sentence, unless `echoes` is false.
        With `sentence`, a memory loses only the one that has these words, and its echoes.
        Raise `NotFoundError` if there is none, and `ConflictError` if it is forgotten already."""
        fields = to_reference(id, key) | without_none(reason=reason, echoes=echoes, sentence=sentence)
        if echoes or sentence or (echoes is None and str(id).startswith("fact_")):
            self.memories(limit=1)  # This waits for the memories of what was just added.
        self._connection.execute(operations.FORGET, {"input": fields})

    def erase(self, ids: str | Sequence[str] | EllipsisType = ..., *, reason: str | None = None) -> Erased:
        """Erase everything of this user, or the items `ids`, with their history and all that was derived from them.
        This can't be undone. `reason` goes to the audit log."""
        # The default is not None, which an ID may be by mistake.
        selection = {"owner": self.id} if ids is ... else {"ids": [ids] if isinstance(ids, str) else list(ids)}
        erased = self._erase(selection, reason)
        self._connection.unsent_time_zone = self.time_zone  # It may be erased too.
        return erased

    # Steering

    def changes(self, added: Added | str | Sequence[str], *, limit: int = 100) -> Changes:
        """Wait until some messages are consolidated, and return up to `limit` things that they have changed. `added` is
        the result of `add`, or its IDs.

        >>> print(*ann.changes(ann.add("I moved to Lisbon.")), sep="\\n")
        """
        ids = added.ids if isinstance(added, Added) else [added] if isinstance(added, str) else added
        operation = replace(operations.CHANGES, awaits_own_events=True)
        data = self._connection.execute(operation, {"events": list(ids), "first": limit})
        return Changes(data["result"])

    def undo(self, change: Change | str) -> bool:
        """Take back a `change`, or the one with this ID. Return False if it was undone or overwritten before."""
        fields = {"id": change.id if isinstance(change, Change) else change}
        operation = replace(operations.UNDO_CHANGE, awaits_own_events=True)
        result = (self._connection.execute(operation, {"input": fields}))["result"]
        # The next read waits for the statements and tasks that follow from it.
        self._connection.state.note_events(self.id, self._connection.position)
        return bool(result["undone"])

    # Reading

    def context(
        self,
        question: Question,
        *,
        max_tokens: int = 1_000,
        where: Where | None = None,
        profile: bool = True,
        weights: Mapping[str, float] | None = None,
        now: datetime | None = None,
        recent_turns: Messages = (),
        explain: bool = False,
        expected: str | Sequence[str | Mapping[str, str]] = (),
        arbitrate: bool = False,
        conversation: str | None = None,
        min_relevance: float | None = None,
    ) -> Context:
        """Return what a language model should know to answer: what always holds for the user, and the sentences that
        matter, with what was said later. The text has at most `max_tokens`, and an empty `question` gives their rules
        and latest decisions. It is a text, or the content parts of a message.

        >>> prompt = f"What you know:\\n{ann.context('What should I cook?', max_tokens=500)}"

        The `profile` comes first and ignores the filter `where`; turn it off if a prompt must have nothing from outside
        the filter. `weights`, `arbitrate` and `min_relevance` are those of `search`. Record what the model makes of it
        with `answered`.

        "Last week" is counted from `now`: at its offset, or if that is UTC, in the user's time zone. `recent_turns`,
        texts or messages, complete a question such as "and for him?". With `explain`, `context.lines` says why each
        line is there. `context.expected` has the `step` that left out each `expected` item, and `advice` on getting it:
        pass IDs, or references such as `{"key": "seat"}`, `{"kind": "Order", "key": "1001"}` for a typed node, and
        `{"key": "policy#Returns"}` for a section of a document.

        `conversation` is the key of the question's conversation: without `recent_turns`, its last messages count in
        the search of documents. One that is fiction is quoted only if it is named there.
        """
        question = read_question(question, self._connection.state.warn_once)
        fields = without_none(
            text=question,
            where=to_filter(where) if where else None,
            weights=weights,
            arbitrate=arbitrate or None,
            minRelevance=min_relevance,
            conversation={"key": conversation} if conversation else None,
        )
        items = [expected] if isinstance(expected, str) else expected
        variables = without_none(
            input=fields,
            maxTokens=max_tokens,
            profile=profile,
            now=now,
            recentTurns=read_recent_turns(recent_turns or (), question) or None,
            expected=[{"id": item} if isinstance(item, str) else item for item in items] or None,
        )

        operation = operations.EXPLAINED_CONTEXT if explain or items else operations.CONTEXT
        context = self._connection.read_filtered(operation, variables)

        # With `now`, the text begins with the day. That alone isn't worth a prompt.
        has_only_day = now is not None and not context["givenItems"] and "\n" not in context["text"]
        if has_only_day:
            context |= {"text": "", "tokens": 0}
        return Context.parse(context, question, self._connection)

    def lessons(
        self, tool: str, arguments: Any, result: Any, *, max_tokens: int = 300, where: Where | None = None
    ) -> Context:
        """Return what got past the same error in this user's earlier calls of a `tool`. Usually that is nothing, and
        the context is false. `arguments` and `result` are those of the call that has failed: texts, or values of JSON.
        They are masked and shortened, and aren't recorded.

        >>> hint = ann.lessons("bash", {"command": "pytest"}, "bash: pytest: command not found")

        The text has at most `max_tokens`. The filter `where` finds lessons by the metadata of their calls, such as
        `{"metadata.project": "kiln"}`.
        """
        variables = without_none(
            tool=tool,
            **describe_failure(arguments, result),
            maxTokens=max_tokens,
            where=to_filter(where) if where else None,
        )
        context = self._connection.read_filtered(operations.LESSONS, variables)
        return Context.parse(context, "", self._connection)

    def search(
        self,
        text: str = "",
        *,
        where: Where | None = None,
        limit: int = 10,
        kinds: Sequence[str] | None = None,
        min_relevance: float | None = None,
        embedding: Mapping[str, Any] | None = None,
        weights: Mapping[str, float] | None = None,
        arbitrate: bool = False,
        near: str | Sequence[str] | None = None,
    ) -> Hits:
        """Return up to `limit` items that match `text`, a question or keywords, and the filter `where`, the best first.

        >>> hits = ann.search("allergy", where={"metadata.project": "kiln"})

        `kinds` defaults to Memory, Insight, Goal and Task, without the themes, tasks, goals, amounts and threads that
        the server derives. `min_relevance`, from 0 to 1, drops weak hits; 0 keeps all.
        `embedding` is a vector of your own to search by: `{"model": name, "vector": numbers}`. `weights` such as
        `{"recency": 1}` let `importance`, `recency` and `use` count, and `{"hop": 0}` turns off the second hop between
        documents. With `arbitrate`, the server's language model leaves out the hits that others replace or repeat;
        `notices` names them, or says that it failed. `near` prefers what is connected with the items of these IDs.
        """
        item_filter = to_filter(where) if where else None
        fields = without_none(
            text=text,
            where=item_filter,
            kinds=kinds,
            minRelevance=min_relevance,
            embedding=embedding,
            weights=weights,
            arbitrate=arbitrate or None,
            near=[near] if isinstance(near, str) else near,
        )
        return Hits(self._connection.read_filtered(operations.SEARCH, {"input": fields, "first": limit}))

    def profile(self) -> Profile:
        """Return the few facts that say most about the user: who they are, their constraints and instructions."""
        return Profile.parse(self._connection.read(operations.PROFILE, {}))

    def memories(
        self, *, where: Where | None = None, limit: int | None = None, newest_first: bool = False
    ) -> list[Item]:
        """Return the current memories that match the filter `where`, with their sources: all or the first `limit`, in
        the order of recording or `newest_first`."""
        return self._list(operations.MEMORIES, where, limit, newest_first)

    def facts(self, *, where: Where | None = None, limit: int | None = None, newest_first: bool = False) -> list[Item]:
        """Return the facts that are true now, with their sources. `where`, `limit` and `newest_first` are those of
        `memories`."""
        return self._list(operations.FACTS, where, limit, newest_first)

    def statements(
        self, *, where: Where | None = None, limit: int | None = None, newest_first: bool = False
    ) -> list[Item]:
        """Return what the user has said about themselves and still holds, in their own words, where that makes no clear
        fact. `where`, `limit` and `newest_first` are those of `memories`."""
        own = {**(to_filter(where) if where else {}), **STATEMENT_FILTER}
        nodes = self._list_own(operations.STATEMENTS, own, _NEWEST_FIRST if newest_first else [], limit)
        return list(map(Item.parse, nodes))

    def conversations(self, *, limit: int | None = None, newest_first: bool = False) -> list[Conversation]:
        """Return the user's conversations: all or the first `limit`, in the order in which they began or
        `newest_first`."""
        streams = self._list(operations.STREAMS, {"owner": self.id}, limit, newest_first)
        return [self.conversation(stream.key or stream.text) for stream in streams]

    def get(self, id: str | None = None, *, key: str | None = None) -> Item | None:
        """Return the current version of the item `id`, or of the memory with a `key`; None if there is none, or it was
        forgotten."""
        node = (self._connection.execute(operations.ITEM, to_reference(id, key)))["result"]
        return Item.parse(node) if node and not node["retiredAt"] else None

    def history(self, id: str) -> list[Item]:
        """Return all versions of the item `id`, the oldest first, with who wrote each and why; none if there is no
        item."""
        node = (self._connection.execute(operations.HISTORY, {"id": id}))["result"]
        return [Item.parse(version) for version in (node or {}).get("history", ())]

    def tools(self, **options: Unpack[ToolOptions]) -> Tools:
        """Return tools with which a language model uses this user's memory, and nobody else's: `search`, `remember`,
        `forget`, `tasks`, and a `query` that only reads. `describe_types` accompanies `query`, and `pin` is offered
        only if `names` has it. The tenant's fields with `@tool` follow, as far as the user may call them; asynchronous
        code gets these by `Tools.load`.

        >>> ann.tools(names=["search", "tasks"]).call("search", '{"text": "allergy"}')

        The `options` are the `names` of those to offer, a `prefix` for these, the `metadata` of what the model
        remembers, and the filter `where` of its searches. The other tools have no filter. Your own `functions` become
        tools too, with their names, docstrings and type hints.
        """
        return Tools(self._connection, options)

    # Tasks, goals, amounts and threads

    def tasks(self, *, status: Status | Sequence[Status] | None = UNFINISHED, limit: int | None = None) -> list[Task]:
        """Return the user's to-dos and appointments, the soonest due first: all or the first `limit`. By default they
        are the unfinished ones; `status` selects others, and None all.

        >>> print(*ann.tasks(), sep="\\n")
        """
        nodes = self._list_own(operations.TASKS, to_status_filter(status), _SOONEST_FIRST, limit)
        return list(map(Task.parse, nodes))

    def finish_task(self, id: str, *, reason: str | None = None) -> Task:
        """Mark the task `id` as done, with a `reason` for the audit log, and return it. Messages don't change that."""
        return self._set_task_status(id, "done", reason)

    def reopen_task(self, id: str, *, reason: str | None = None) -> Task:
        """Mark the task `id` as open again, with a `reason` for the audit log, and return it."""
        return self._set_task_status(id, "open", reason)

    def goals(self, *, status: Status | Sequence[Status] | None = UNFINISHED, limit: int | None = None) -> list[Goal]:
        """Return the user's goals, each with the sums of its latest periods. `status`, `limit` and the order are those
        of `tasks`."""
        nodes = self._list_own(operations.GOALS, to_status_filter(status), _SOONEST_FIRST, limit)
        return list(map(Goal.parse, nodes))

    def amounts(
        self, *, tag: str | None = None, since: date | None = None, until: date | None = None, limit: int | None = None
    ) -> list[Amount]:
        """Return what the user said that they spent or measured, the latest day first: all or the first `limit`. `tag`
        selects a kind, such as "coffee", and `since` and `until` the first and the last day."""
        days = {name: f"{day:%Y-%m-%d}T00:00:00Z" for name, day in (("gte", since), ("lte", until)) if day}
        where = without_none(
            category={"eq": "amount"},
            isDerived=True,
            tags=None if tag is None else {"has": tag},
            properties=[{"name": "day", "time": days}] if days else None,
        )
        order = [{"property": "day", "direction": "DESC"}, {"field": "VALID_FROM", "direction": "DESC"}]
        return list(map(Amount.parse, self._list_own(operations.AMOUNTS, where, order, limit)))

    def threads(self, *, limit: int | None = None) -> list[Thread]:
        """Return the matters that went on over several conversations, the last changed first: all or the first
        `limit`."""
        where = {"category": {"eq": "thread"}, "isDerived": True}
        return list(map(Thread.parse, self._list_own(operations.THREADS, where, _NEWEST_FIRST, limit)))

    # Answers

    def ask(
        self,
        question: Question,
        *,
        conversation: str | None = None,
        max_tokens: int = 1_000,
        where: Where | None = None,
        recent_turns: Messages = (),
    ) -> Answer:
        """Let the server's language model answer a `question` from the user's context, and record the answer under the
        key `conversation`. `max_tokens`, `where` and `recent_turns` are those of `context`. Raise `InvalidInputError`
        if the server has no model."""
        question = read_question(question, self._connection.state.warn_once)
        stream, item_filter = None if conversation is None else {"key": conversation}, where and to_filter(where)
        turns = read_recent_turns(recent_turns or (), question) or None
        fields = without_none(
            question=question, stream=stream, maxTokens=max_tokens, where=item_filter, recentTurns=turns
        )
        return Answer.parse((self._connection.execute(operations.ASK, {"input": fields}))["result"]["answer"])

    def record_answer(
        self, text: str, sources: Sequence[Item], *, question: str | None = None, **options: Unpack[AnswerOptions]
    ) -> str:
        """Record the answer `text` to a `question` from a prompt of your own, in which the first of `sources` is `[1]`.
        Return its ID. With a `context`, use its method `answered`, which has the same `options`."""
        items = [{"id": item.id, "version": item.version, "label": str(n)} for n, item in enumerate(sources, 1)]
        fields = to_answer_input(text, question, items, options)
        return str((self._connection.execute(operations.RECORD_ANSWER, {"input": fields}))["result"]["ids"][0])

    def rate(self, id: str, feedback: Feedback | None, *, reason: str | None = None) -> None:
        """Give the answer `id` the `feedback` "helpful" or "wrong", with a `reason` for the audit log; None takes that
        back. It counts for what the answer cites."""
        fields = without_none(id=id, feedback=feedback and feedback.upper(), reason=reason)
        self._connection.execute(operations.RATE_ANSWER, {"input": fields})

    def answers(
        self, *, outdated: bool | None = None, relied_on: str | None = None, limit: int | None = None
    ) -> list[Answer]:
        """Return up to `limit` recorded answers, the newest first: by default all, else those that are `outdated` or
        not, or that `relied_on` the item with this ID. One that `cites_nothing` was only given it."""
        self.memories(limit=1)  # What was just added may outdate an answer, once it has its memories.
        answers: list[Answer] = []
        variables = without_none(outdated=outdated, reliedOn=None if relied_on is None else [relied_on])
        while limit is None or len(answers) < limit:
            variables["last"] = ANSWER_PAGE_SIZE if limit is None else min(ANSWER_PAGE_SIZE, limit - len(answers))
            page = (self._connection.execute(operations.ANSWERS, variables))["result"]
            answers += map(Answer.parse, reversed(page["nodes"]))
            if not page["pageInfo"]["hasPreviousPage"]:
                break
            variables["before"] = page["pageInfo"]["startCursor"]
        return answers

    # Sharing

    def share(
        self, recipient: str | None = None, *, organization: bool = False, conversation: str | None = None,
        labels: Sequence[str] | None = None, kinds: Sequence[str] | None = None, ids: Sequence[str] | None = None,
        query: str | None = None, parameters: Mapping[str, Any] | None = None, sources: bool = False,
        expires: Lifetime | None = None, name: str | None = None,
    ) -> Grant:  # fmt: skip
        """Let the user or agent `recipient`, or the `organization`, read memories and facts: those of a `conversation`,
        with one of the `labels` or of the `kinds`, also later ones; or those with `ids`, or that a MemQL `query` with
        its `parameters` returns now. With `sources`, they also see the messages from which these come.

        >>> grant = ann.share("bob", conversation="house", expires=timedelta(days=7))

        It shares nothing until the recipient calls `accept`, and ends when it `expires`. Its `name` tells the recipient
        what it is for.
        """
        stream = None if conversation is None else {"key": conversation}
        self.memories(limit=1)  # This waits for the memories of what was just added.
        fields = without_none(
            recipient=recipient, organization=organization, stream=stream, labels=labels, kinds=kinds, itemIds=ids,
            query=query, parameters=parameters and to_parameters(parameters), includeSources=sources,
            validTo=to_expiry(expires), name=name,
        )  # fmt: skip
        return Grant.parse((self._connection.execute(operations.CREATE_GRANT, {"input": fields}))["result"]["grant"])

    def revoke(self, id: str, *, block: bool = False) -> None:
        """End the grant `id` of this user, or decline one to them. With `block`, also block its owner."""
        self._connection.execute(operations.REVOKE_GRANT, {"input": {"id": id, "block": block}})

    def accept(self, id: str) -> None:
        """Accept the grant `id`, which is `pending`."""
        self._connection.execute(operations.ACCEPT_GRANT, {"input": {"id": id}})

    def grants(self, *, received: bool | None = None) -> list[Grant]:
        """Return the grants in force or pending: those that the user has `received`, or else made, by default both."""
        return [Grant.parse(node) for node in self._read_pages(operations.GRANTS, received=received)]

    def block(self, sharer: str) -> None:
        """Hide all grants of the user or agent `sharer` from this user, also later ones. The sharer isn't told."""
        self._connection.execute(operations.BLOCK_SHARER, {"input": {"sharer": sharer}})

    def unblock(self, sharer: str) -> None:
        """Let the grants of a `sharer` apply again. Raise `NotFoundError` if it isn't blocked."""
        self._connection.execute(operations.UNBLOCK_SHARER, {"input": {"sharer": sharer}})

    def blocked(self) -> list[str]:
        """Return the sharers that this user has blocked."""
        return [node["blockedOwner"] for node in self._read_pages(operations.BLOCKED_SHARERS)]

    def _list(self, document: Document, where: Where | None, limit: int | None, newest_first: bool) -> list[Item]:
        variables = without_none(
            where=to_filter(where) if where else None, orderBy=_NEWEST_FIRST if newest_first else None
        )
        return list(map(Item.parse, self._read_nodes(document, variables, limit, PAGE_SIZE)))

    def _list_own(
        self, document: Document, where: Mapping[str, Any], order: Sequence[Mapping[str, str]], limit: int | None
    ) -> list[Any]:
        variables = {"where": {**where, "owner": {"eq": self.id}}, "orderBy": order}
        return self._read_nodes(document, variables, limit, TRACKED_PAGE_SIZE)

    def _set_task_status(self, id: str, status: Status, reason: str | None) -> Task:
        if not id.startswith("task_"):
            raise ValueError(f"{id!r} is not the ID of a task")
        fields = without_none(id=id, set={"status": status}, reason=reason)
        receipt = (self._connection.execute(operations.CORRECT_TASK, {"input": fields}))["result"]
        task = Task.parse(receipt["item"])
        if task.recurrence:  # The next read waits for its next occurrence.
            self._connection.state.note_events(self.id, self._connection.position)
        return task

    def _read_nodes(
        self, document: Document, variables: dict[str, Any], limit: int | None, page_size: int
    ) -> list[Any]:
        nodes: list[Any] = []
        while limit is None or len(nodes) < limit:
            variables["first"] = page_size if limit is None else min(page_size, limit - len(nodes))
            page = self._connection.read_filtered(document, variables)
            nodes += page["nodes"]
            if not page["pageInfo"]["hasNextPage"]:
                break
            variables["after"] = page["pageInfo"]["endCursor"]
        return nodes
