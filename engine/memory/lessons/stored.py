"""Read the stored lessons of one owner.

Each is an insight about one failure and its fix, in the stream of these calls. It is never rewritten, and can't do
without any of them. Equal lessons are only counted together when they are read, so that forgetting one conversation
leaves what the others have shown.
"""

from dataclasses import dataclass

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_tags
from engine.memory.lessons.signatures import Signature, read_signature
from engine.model.references import DOMAINS, Domain
from engine.model.state import ItemState
from memql.catalog.kinds import LESSON_CATEGORY

LESSON_DOMAIN: Domain = "agent"
KEY_PREFIX = f"{LESSON_CATEGORY}:"
MAX_READ_LESSONS = 500
"""The newest lessons of an owner that count."""


@dataclass(frozen=True, slots=True)
class Lesson:
    """The item has the tool as its tag, the error as its `title`, and the form of the fix as its `summary`."""

    item: ItemState
    tool: str
    signature: Signature
    form: str


def list_candidates(view: ReadView, owner: str) -> Numbers:
    """Return the visible versions that may be lessons of an owner, without reading any."""
    scope = view.scope.for_owner(owner)
    column = scope.columns.column
    versions = scope.list_versions(scope.visible_of_kinds("Insight"))

    is_own = column("owner")[versions] == scope.columns.codes.get(owner, -1)
    is_of_agent = column("domain")[versions] == DOMAINS.index(LESSON_DOMAIN)
    candidates: Numbers = versions[is_own & is_of_agent & (column("stream")[versions] > 0)]
    return candidates


def read_lessons(view: ReadView, versions: Numbers) -> list[Lesson]:
    """Return the lessons among the newest of these versions."""
    lessons = []
    for item in view.items(versions[-MAX_READ_LESSONS:].tolist()):
        properties = item.properties
        if str(properties.get("external_key")).startswith(KEY_PREFIX):
            tool = next(iter(read_tags(item)), "")
            signature = read_signature(str(properties.get("title", "")))
            lessons.append(Lesson(item, tool, signature, str(properties.get("summary", ""))))
    return lessons
