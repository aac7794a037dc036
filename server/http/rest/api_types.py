"""The requests and responses of the REST API. Their descriptions go into OpenAPI, which models read too."""

from datetime import datetime
from typing import Literal

from pydantic import AwareDatetime, Field, StrictBool

from memql.client.tracked_items import Status
from server.http.rest.fields import (
    AnyValue,
    Consolidate,
    ConsolidateConversation,
    Input,
    Messages,
    Name,
    Notices,
    Object,
    Output,
    Where,
)

_WHERE = 'Conditions that must all hold, such as {"metadata.project": "kiln", "conversation": "c1"}.'
_TIME_ZONE = "Where the user's days begin, such as `Europe/Lisbon`. The server keeps it."
_EXPIRES = "The time after which it is hidden."
_METADATA = "Your own data, by which `where` finds it."
_WAIT = "Whether to wait until the last messages are memories. If false, it waits only for a moment."
_REASON = "Why, for the audit log."


class ForUser(Input):
    user: Name | None = Field(
        None, description="The user's ID. Leave it out if the header X-MemQL-Principal or the key names the user."
    )


class NewMessages(ForUser):
    messages: Messages = Field(description="What the user said, or the messages of a conversation.")
    conversation: Name = Field("default", description="Your key for the conversation.")
    name: str | None = Field(None, description="What facts call the user.")
    time_zone: str | None = Field(None, description=_TIME_ZONE)
    metadata: Object | None = Field(None, description=_METADATA)
    expires: AwareDatetime | None = Field(None, description=_EXPIRES)
    consolidate: Consolidate = True
    consolidate_conversation: ConsolidateConversation = None
    fiction: StrictBool | None = Field(
        None, description="If true, the whole conversation is fiction, and changes nothing outside; false ends that."
    )


class AddedMessages(Output):
    ids: list[str] = Field(description="The IDs of the new messages.")
    known_count: int = Field(description="Messages that the conversation had already.")
    system_count: int = Field(description="System messages, which are left out.")
    notices: Notices


class ContextRequest(ForUser):
    question: str = Field(description="The user's message. If it is empty, you get their rules and latest decisions.")
    max_tokens: int = Field(1_000, ge=1, lt=2**31)
    where: Where | None = Field(None, description=_WHERE)
    conversation: Name | None = Field(None, description="The key of the present one. Other fiction is never quoted.")
    profile: bool = Field(True, description="Whether what always holds comes first. It ignores `where`.")
    now: AwareDatetime | None = Field(None, description="The time from which `last week` is counted.")
    time_zone: str | None = Field(None, description=_TIME_ZONE)
    recent_turns: Messages = Field([], description="The messages before, which complete a question like `and him?`.")
    wait_for_memories: bool = Field(True, description=_WAIT)


class GivenItem(Input):
    id: str
    version: int = Field(ge=1, lt=2**31)
    label: str | None = Field(None, description="`2` for the line `[2]`.")


class OmittedAlways(Output):
    kind: Literal["document", "pin", "nodes"]
    name: str = Field(description="The key of the document, the kind of the pinned item, or the type of the nodes.")
    id: str | None = Field(description="That of the document or the pinned item.")
    omitted_count: int = Field(description="The sections or nodes that are missing or cut short.")
    total_count: int


class Context(Output):
    text: str = Field(description="For the prompt.")
    tokens: int
    given_items: list[GivenItem] = Field(description="Pass them on when you record the answer.")
    omitted_always: list[OmittedAlways] = Field(description="What should be in every context, and didn't fit.")
    notices: Notices


class RecapRequest(ForUser):
    conversation: Name = Field("default", description="Your key for the conversation.")
    question: str = Field("", description="What is asked now. The calls that it names are preferred.")
    max_tokens: int = Field(1_000, ge=1, lt=2**31)
    time_zone: str | None = Field(None, description=_TIME_ZONE)
    wait_for_memories: bool = Field(True, description=_WAIT)


class LessonsRequest(ForUser):
    tool: str = Field(description="The name of the tool whose call has failed.")
    arguments: AnyValue = Field({}, description="The arguments of the call.")
    result: AnyValue = Field(description="What it returned: a text, or JSON. It isn't recorded.")
    max_tokens: int = Field(300, ge=1, lt=2**31)
    where: Where | None = Field(None, description=_WHERE)
    wait_for_memories: bool = Field(True, description=_WAIT)


class PromptText(Output):
    text: str = Field(description="For the prompt; empty if nothing is known.")
    tokens: int
    given_items: list[GivenItem] = Field(description="Pass them on when you record the answer.")
    notices: Notices


class NewAnswer(ForUser):
    text: str = Field(description="What the model answered. Citations such as `[2]` are read from it.")
    given_items: list[GivenItem] = Field(description="Those of the context.")
    question: str | None = None
    conversation: Name | None = None
    author: str | None = Field(None, description="The agent's name.")
    model: str | None = None
    metadata: Object | None = None


class RecordedAnswer(Output):
    id: str


class SearchRequest(ForUser):
    text: str = Field(description="A question or keywords.")
    limit: int = Field(10, ge=1, le=1_000)
    where: Where | None = Field(None, description=_WHERE)
    min_relevance: float | None = Field(None, ge=0, le=1, description="Leaves out weaker hits; 0 keeps all.")
    wait_for_memories: bool = Field(True, description=_WAIT)


class Item(Output):
    id: str
    kind: str
    text: str
    key: str | None
    metadata: Object
    valid_from: datetime = Field(description="When it was said, or since when it is true.")
    valid_to: datetime | None = Field(description="When it ended or ends.")
    pinned: bool | None = Field(description="Whether it is in every prompt; null if that was never set.")


class Hit(Output):
    text: str = Field(description="The passage that matches best.")
    relevance: float = Field(description="From 0 to 1.")
    item: Item
    facts: list[Item] = Field(description="What its message tells. One with `valid_to` may be no longer true.")
    shared_by: str | None = Field(description="Its owner, if another user has shared it.")


class Hits(Output):
    hits: list[Hit]
    notices: Notices


class NewMemory(ForUser):
    text: str = Field(description="One statement that can be understood alone.")
    key: str | None = Field(None, description="With the key of an earlier memory, it becomes its next version.")
    metadata: Object | None = Field(None, description=_METADATA)
    tags: list[str] | None = None
    importance: float | None = Field(None, ge=0, le=1)
    expires: AwareDatetime | None = Field(None, description=_EXPIRES)
    pinned: bool | None = Field(None, description="Whether it is in every prompt. Default: its words decide.")


class ListRequest(ForUser):
    kind: Literal["memory", "fact", "statement"] = "memory"
    limit: int = Field(100, ge=1, le=100)
    after: str | None = Field(None, description="`next` of the page before.")


class Items(Output):
    items: list[Item]
    notices: Notices


class ItemPage(Items):
    next: str | None = Field(description="Pass it as `after` for the next page; null on the last one.")


class ItemRequest(ForUser):
    id: str = Field(description="The ID of a memory, fact or statement.")
    reason: str | None = Field(None, description=_REASON)


class Correction(ItemRequest):
    text: str | None = Field(None, description="The new text.")
    metadata: Object | None = Field(None, description="Replaces its metadata.")
    expires: AwareDatetime | None = Field(None, description=_EXPIRES)


class ChangesRequest(ForUser):
    ids: list[str] = Field(description="The IDs that you got when you added the messages.")
    limit: int = Field(100, ge=1, le=500)


class Change(Output):
    id: str = Field(description="Pass it on to undo the change.")
    action: Literal["added", "pinned", "changed", "finished", "ended", "forgotten"]
    text: str = Field(description="The item's text, or the forgotten words, shortened.")
    item: Item
    event_id: str = Field(description="The ID of the message.")


class Changes(Output):
    changes: list[Change]
    has_more: bool = Field(description="Whether `limit` has left some out.")


class UndoRequest(ForUser):
    id: str = Field(description="The ID of a change.")


class Undone(Output):
    undone: bool = Field(description="False if it was undone or overwritten before.")


class Profile(Output):
    text: str = Field(description="For a prompt; empty if nothing is known.")
    facts: list[Item]
    quoted: list[Item] = Field(description="The current statements and notes that the text quotes.")
    notices: Notices


class TaskRequest(ForUser):
    status: Literal[Status, "unfinished", "all"] = "unfinished"
    limit: int = Field(100, ge=1, le=1_000)


class Task(Output):
    id: str
    title: str
    status: Status
    due_at: datetime | None
    category: str | None = Field(description="`todo` or `appointment`, if it comes from messages.")
    speaker: str | None = Field(description="Whose task it is, if another person than the user has told of it.")


class Tasks(Output):
    tasks: list[Task]
    has_more: bool = Field(description="Whether `limit` has left some out.")
    notices: Notices


class ForgetRequest(ForUser):
    id: str | None = Field(None, description="The ID of an item, as a search returns it.")
    key: str | None = Field(None, description="Instead of `id`: the key of a memory.")
    echoes: bool = Field(True, description="Whether the sentences that tell or repeat it go too.")
    sentence: str | None = Field(None, description="The one sentence that a memory loses. Default: all of it goes.")
    reason: str | None = Field(None, description=_REASON)


class Forgotten(Output):
    forgotten: Literal[True] = True


class EraseRequest(Input):
    user: Name = Field(description="The user's ID. It is required here even if the key names the user.")
    reason: str | None = Field(None, description=_REASON)


class Erased(Output):
    count: int = Field(description="Number of erased items.")
    is_purged: bool = Field(description="Whether no file has the content any more. If not, the server goes on.")
    retained: list[str] = Field(description="The IDs of others' items that stay, and may repeat what was erased.")
    notices: Notices


class File(Input):
    name: str = Field(description="With its extension.")
    base64: str


class NewDocument(ForUser):
    key: str = Field(description="With the key of an earlier document, it becomes its next version.")
    text: str | None = Field(None, description="In Markdown.")
    file: File | None = Field(None, description="Instead of `text`.")
    domain: Literal["user", "organization"] = Field("user", description="All users read the organization's.")
    team: str | None = Field(None, description="The team to which it belongs, and whose members read it.")
    title: str | None = None
    source: str | None = Field(None, description="The address that it comes from.")
    metadata: Object | None = Field(None, description=_METADATA)
    always: bool | None = Field(
        None,
        description="Whether every context of its readers has it. Default: as before. Without `text` and `file`, only "
        "this changes.",
    )


class DocumentChange(Output):
    """Numbers of sections. A changed one is removed and added."""

    added: int
    kept: int
    removed: int
    outdated_answers: list[str] = Field(description="The IDs of the answers that relied on a removed section.")
    notices: Notices


class QueryRequest(ForUser):
    query: str = Field(description="A query in MemQL, which is like Cypher. It can't write.")
    parameters: Object = Field({}, description="The values of its `$names`.")
    all_users: bool = Field(False, description="Instead of `user`: read all that the key itself may.")


class Rows(Output):
    columns: list[str]
    rows: list[Object]
    notices: Notices
