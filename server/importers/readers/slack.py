"""Read Slack's export: a folder for each channel, with a file for each day, and lists of the users and channels."""

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from server.importers.conversations import Conversation, describe_attachment, join_paragraphs
from server.importers.fields import Data, get_list, get_object, get_objects, get_text, require_text
from server.importers.json_objects import ObjectLine
from server.importers.lines import Record, Skipped
from server.importers.sources import ReadOptions, Source
from server.importers.times import format_timestamp

USER_FILES = ("users.json", "org_users.json")
CHANNEL_FILES = ("channels.json", "groups.json", "dms.json", "mpims.json")

_SYSTEM_SUBTYPES = ("channel_", "group_", "bot_add", "bot_remove", "pinned_", "unpinned_", "reminder_", "tombstone")
_EDIT_SUBTYPES = ("message_changed", "message_deleted")
_MARKUP = re.compile(r"<([^<>|]+)(?:\|([^<>]*))?>")


def read_slack(sources: Sequence[Source], options: ReadOptions) -> Iterator[Record]:
    """Yield the messages of all channels. A reply in a thread refers to the thread's first message."""
    names: dict[str, str] = {}
    channels: dict[str, Conversation] = {}

    def add_user(line: ObjectLine) -> Iterator[Record]:
        names[require_text(line.data, "id")] = _find_name(line.data)
        return iter(())

    def add_channel(line: ObjectLine) -> Iterator[Record]:
        id_, name = require_text(line.data, "id"), get_text(line.data, "name")
        members = ", ".join(names.get(str(member), str(member)) for member in get_list(line.data, "members"))
        # The id stays when a channel is renamed. The folder of a direct conversation has it as its name.
        channels[name or id_] = Conversation(f"slack:{id_}", name or members)
        names[id_] = name
        return iter(())

    for file_names, add in ((USER_FILES, add_user), (CHANNEL_FILES, add_channel)):
        for source in sources:
            if source.path.name in file_names:
                yield from source.convert_objects(options, add)
    for source in sources:
        if source.path.name not in USER_FILES + CHANNEL_FILES:
            folder = source.folder_name or source.stem
            channel = channels.setdefault(folder, Conversation(options.stream or f"slack:{folder}", folder))
            yield from source.convert_objects(options, partial(_read_message, channel, names, options))


def _read_message(
    channel: Conversation, names: Mapping[str, str], options: ReadOptions, line: ObjectLine
) -> Iterator[Record]:
    message = line.data
    subtype = get_text(message, "subtype")
    if subtype.startswith(_SYSTEM_SUBTYPES + _EDIT_SUBTYPES):
        yield Skipped(
            "records of edits" if subtype in _EDIT_SUBTYPES else "system messages", text=str(message.get("text", ""))
        )
        return
    id_, user, thread = require_text(message, "ts"), get_text(message, "user"), get_text(message, "thread_ts")
    # Bots write into attachments. Those of people are previews of their links.
    text = get_text(message, "text") or join_paragraphs(
        *(get_text(each, "fallback", "text") for each in get_objects(message, "attachments"))
    )
    files = (describe_attachment(get_text(file, "name")) for file in get_objects(message, "files"))
    profile_name = _find_name(get_object(message, "user_profile")) or _find_name(get_object(message, "bot_profile"))
    yield channel.create_event(
        line.location,
        join_paragraphs(_remove_markup(text, names), *files),
        id_=id_,
        author=names.get(user) or profile_name or get_text(message, "username", "user", "bot_id"),
        role="bot" if subtype == "bot_message" or (message.get("bot_id") and not user) else "user",
        time=format_timestamp(id_, "ts", options.zone),
        reply_to=thread if thread != id_ else "",
    )


def _find_name(user: Data) -> str:
    return get_text(user, "real_name") or get_text(get_object(user, "profile"), "real_name") or get_text(user, "name")


def _remove_markup(text: str, names: Mapping[str, str]) -> str:
    """Replace mentions and links, such as `<@U01>` and `<https://example.org|the plan>`, by what a reader sees."""

    def to_words(match: re.Match[str]) -> str:
        target, label = match[1], match[2]
        if target[0] in "@#":
            return target[0] + (names.get(target[1:]) or label or target[1:])
        if target[0] == "!":
            return label or f"@{target[1:]}"
        return f"{label} ({target})" if label and label not in target else label or target

    return _MARKUP.sub(to_words, text).replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
