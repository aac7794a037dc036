"""Read `result.json` of Telegram Desktop: the export of one chat, or of a whole account."""

from collections.abc import Iterator

from server.importers.conversations import Conversation, describe_attachment, join_paragraphs
from server.importers.fields import Data, convert_each, get_list, get_object, get_objects, get_text, to_object
from server.importers.json_objects import ObjectLine
from server.importers.lines import Location, Record, RefusedInputError, Skipped
from server.importers.sources import ReadOptions, Source
from server.importers.times import create_zone_problem, format_timestamp


def read_telegram(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the messages of all chats."""

    def read_chat(chat: Data, location: Location) -> Iterator[Record]:
        id_, title = get_text(chat, "id", "name") or source.stem, get_text(chat, "name", "type")
        conversation, messages = Conversation(f"telegram:{id_}", title), get_list(chat, "messages")
        first = messages[0] if messages and isinstance(messages[0], dict) else {}
        if "date" in first and "date_unixtime" not in first and not options.zone:  # Old exports have only local times.
            raise RefusedInputError(create_zone_problem(f"`{get_text(first, 'date')[:40]}`"))
        return convert_each(messages, location, "message", lambda *each: [_read_message(conversation, options, *each)])

    def convert(line: ObjectLine) -> Iterator[Record]:
        if "messages" in line.data:
            return read_chat(line.data, source.locate())
        chats = [chat for name in ("chats", "left_chats") for chat in get_list(get_object(line.data, name), "list")]
        if not chats:
            return iter([Skipped("exports without chats")])
        return convert_each(chats, source.locate(), "chat", read_chat)

    return source.convert_objects(options, convert)


def _read_message(conversation: Conversation, options: ReadOptions, message: Data, location: Location) -> Record:
    if message.get("type") == "service":
        return Skipped("system messages")
    parts = message["text"] if isinstance(message.get("text"), list) else [get_text(message, "text")]
    text = "".join(part if isinstance(part, str) else _read_entity(to_object(part, "text")) for part in parts)
    time_field = "date_unixtime" if "date_unixtime" in message else "date"
    # "I" in a forwarded message is whoever wrote it.
    origin, sender = get_text(message, "forwarded_from"), get_text(message, "from", "from_id")
    return conversation.create_event(
        location,
        join_paragraphs(_describe_media(message), text),
        id_=get_text(message, "id"),
        author=origin or sender,
        role="user",
        time=format_timestamp(message.get(time_field), time_field, options.zone),
        reply_to="" if "reply_to_peer_id" in message else get_text(message, "reply_to_message_id"),
        metadata={"forwardedBy": sender} if origin else None,
    )


def _read_entity(entity: Data) -> str:
    text, address = get_text(entity, "text"), get_text(entity, "href")
    return f"{text} ({address})" if address and address != text else text


def _describe_media(message: Data) -> str:
    if poll := get_object(message, "poll"):
        answers = " / ".join(get_text(answer, "text") for answer in get_objects(poll, "answers"))
        return f"[poll: {get_text(poll, 'question')} {answers}]"
    if medium := get_text(message, "media_type"):
        return f"[{' '.join([*medium.split('_'), get_text(message, 'sticker_emoji')]).strip()}]"
    if "file" in message:
        return describe_attachment(get_text(message, "file_name"))
    names = {"photo": "[image]", "location_information": "[location]", "contact_information": "[contact]"}
    return next((text for field, text in names.items() if field in message), "")
