"""Read the data export of claude.ai: `conversations.json`, and the user's name from `users.json` beside it."""

from collections.abc import Iterator, Mapping, Sequence

from memql.text.call_formats import read_calls, read_results
from server.importers.conversations import Conversation, describe_attachment, join_paragraphs
from server.importers.fields import Data, convert_each, get_list, get_object, get_objects, get_text, require_text
from server.importers.json_objects import ObjectLine
from server.importers.lines import Location, Record, Skipped
from server.importers.readers.calls import add_calls
from server.importers.readers.content_parts import join_content
from server.importers.sources import ReadOptions, Source
from server.importers.times import format_timestamp

USERS_FILE = "users.json"


def read_claude(sources: Sequence[Source], options: ReadOptions) -> Iterator[Record]:
    """Yield the messages of all conversations. Those that were edited or regenerated are there in each version."""
    names: dict[str, str] = {}

    def add_user(line: ObjectLine) -> Iterator[Record]:
        names[require_text(line.data, "uuid")] = get_text(line.data, "full_name")
        return iter(())

    for source in sorted(sources, key=lambda source: source.path.name != USERS_FILE):
        if source.path.name == USERS_FILE:
            yield from source.convert_objects(options, add_user)
        else:
            yield from source.convert_objects(options, lambda line: _read_conversation(line, names, options))


def _read_conversation(line: ObjectLine, names: Mapping[str, str], options: ReadOptions) -> Iterator[Record]:
    conversation = Conversation(require_text(line.data, "uuid"), get_text(line.data, "name"))
    user = names.get(get_text(get_object(line.data, "account"), "uuid"), "")

    def convert(message: Data, location: Location) -> Iterator[Record]:
        # `text` has the reasoning too, and a placeholder for each use of a tool. Old exports have nothing else.
        text, skipped = join_content(message.get("content") or get_text(message, "text"))
        yield from skipped
        attachments = get_objects(message, "attachments")
        yield from (Skipped("contents of attached files") for each in attachments if each.get("extracted_content"))
        file_names = dict.fromkeys(get_text(file, "file_name") for file in attachments + get_objects(message, "files"))
        is_user = require_text(message, "sender") in ("human", "user")
        event = conversation.create_event(
            location,
            join_paragraphs(
                text or ("" if skipped else get_text(message, "text")), *map(describe_attachment, file_names)
            ),
            id_=get_text(message, "uuid"),
            author=user if is_user else "Claude",
            role="user" if is_user else "assistant",
            time=format_timestamp(message.get("created_at") or line.data.get("created_at"), "created_at", options.zone),
        )
        parts = {"content": message.get("content")}
        yield add_calls(event, read_calls(parts), read_results(parts), has_words=True)

    if not (messages := get_list(line.data, "chat_messages")):
        yield Skipped("conversations without messages")
    yield from convert_each(messages, line.location, "message", convert)
