"""The Python client: `memql.open` and `memql.connect`, what they return, and their errors.

It needs only httpx, and of this package only `text` and `directory_users`, so that it can be installed alone. The
modules whose names end in `_sync` are generated from the asynchronous ones.
"""

from typing import TYPE_CHECKING

from .analytics import ActiveUser, ActivityCounts, Analytics
from .answers import Answer, AnswerQuery, AnswerSource
from .call_settings import CallSettings
from .context_lines import ContextLine, ExpectedLine, OmittedAlways
from .context_sync import Context
from .conversation_sync import Conversation
from .core.errors import (
    AuthenticationError,
    ClientError,
    ConflictError,
    ConnectError,
    DisconnectedError,
    ForbiddenError,
    InvalidInputError,
    InvalidResponseError,
    LimitExceededError,
    NotFoundError,
    OperationError,
    Problem,
    RequirementError,
    ResponseTimeoutError,
    ServerBusyError,
    ServerTooOldError,
    UnavailableError,
)
from .core.protocol import Retries
from .core.runtime import StatementError
from .database_sync import Database
from .documents import Document, DocumentChange
from .grants import Grant
from .results import Added, Change, Changes, Erased, Hit, Hits, Item, LaterSentence, Profile
from .retention import RetentionPreview, RetentionTemplate
from .table import LiveTable, Table
from .tables.results import TableChange, TableError
from .team_sync import Team
from .tool_definitions import Tool
from .tools_sync import Tools
from .tracked_items import Amount, Goal, GoalPeriod, Sentence, Task, Thread
from .typedefs import TypeAccess, TypedefsChange
from .user_sync import User

if TYPE_CHECKING:
    from .context import AsyncContext
    from .conversation import AsyncConversation
    from .database import AsyncDatabase
    from .team import AsyncTeam
    from .tools import AsyncTools
    from .user import AsyncUser
else:
    # asyncio takes a third as long to import as all the rest.
    def __getattr__(name: str) -> object:
        if name not in ("AsyncContext", "AsyncConversation", "AsyncDatabase", "AsyncTeam", "AsyncTools", "AsyncUser"):
            raise AttributeError(f"module 'memql.client' has no attribute {name!r}")
        from . import context, conversation, database, team, tools, user

        return {**vars(context), **vars(conversation), **vars(database), **vars(team), **vars(tools), **vars(user)}[
            name
        ]


__all__ = [
    "ActiveUser",
    "ActivityCounts",
    "Added",
    "Amount",
    "Analytics",
    "Answer",
    "AnswerQuery",
    "AnswerSource",
    "AsyncContext",
    "AsyncConversation",
    "AsyncDatabase",
    "AsyncTeam",
    "AsyncTools",
    "AsyncUser",
    "AuthenticationError",
    "CallSettings",
    "Change",
    "Changes",
    "ClientError",
    "ConflictError",
    "ConnectError",
    "Context",
    "ContextLine",
    "Conversation",
    "Database",
    "DisconnectedError",
    "Document",
    "DocumentChange",
    "Erased",
    "ExpectedLine",
    "ForbiddenError",
    "Goal",
    "GoalPeriod",
    "Grant",
    "Hit",
    "Hits",
    "InvalidInputError",
    "InvalidResponseError",
    "Item",
    "LaterSentence",
    "LimitExceededError",
    "LiveTable",
    "NotFoundError",
    "OmittedAlways",
    "OperationError",
    "Problem",
    "Profile",
    "RequirementError",
    "ResponseTimeoutError",
    "RetentionPreview",
    "RetentionTemplate",
    "Retries",
    "Sentence",
    "ServerBusyError",
    "ServerTooOldError",
    "StatementError",
    "Table",
    "TableChange",
    "TableError",
    "Task",
    "Team",
    "Thread",
    "Tool",
    "Tools",
    "TypeAccess",
    "TypedefsChange",
    "UnavailableError",
    "User",
]  # fmt: skip
