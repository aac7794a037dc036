"""Find the pictures, recordings and files in a message of OpenAI, Anthropic, Gemini, LangChain or the Vercel AI SDK.

The clients and the server read messages alike. clients/typescript/src/attachments.ts has the same rules.
"""

import re
import zlib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

KINDS = ("image", "audio", "video", "file")

_PART_KINDS = {
    **{name: kind for kind in KINDS for name in (kind, f"input_{kind}", f"{kind}_url")},
    "output_audio": "audio", "image_file": "image", "document": "file", "media": "file", "text-plain": "file",
}  # fmt: skip
_GEMINI_FIELDS = ("inline_data", "inlineData", "file_data", "fileData")
_SOURCE_FIELDS = (
    *_GEMINI_FIELDS, "source", "input_audio", "image_url", "audio_url", "video_url", "image_file", "file", "image",
    "audio", "data", "base64", "url", "file_url", "file_uri", "fileUri", "uri", "file_id", "extras",
)  # fmt: skip
"""The fields that have the content or its address, or an object with further ones."""
_DATA_FIELDS = ("data", "base64", "image", "audio", "file_data")
_TYPE_FIELDS = ("media_type", "mediaType", "mime_type", "mimeType")
_TRANSCRIPT_FIELDS = (
    "input_transcription", "inputTranscription", "output_transcription", "outputTranscription", "audio_transcription",
    "audioTranscription",
)  # fmt: skip
_DATA_URL = re.compile(r"data:([^,]{0,200});base64,")
_BASE64 = re.compile(r"[A-Za-z0-9+/_=\r\n-]+")
_PLACEHOLDER = re.compile(rf"\[({'|'.join(KINDS)}) ([0-9a-f]{{8}}) not kept\]")
_REALTIME_TYPE = "audio/pcm;rate=24000"
_MAX_DEPTH = 3


@dataclass(frozen=True, slots=True)
class Attachment:
    """A part of a message that is no text. It has its `data` in Base64, or only a `reference` such as a URL."""

    kind: str
    media_type: str = ""
    data: str = ""
    reference: str = ""
    transcript: str = ""
    removed_checksum: str = ""
    """The checksum of the data for which a placeholder stands."""

    @property
    def checksum(self) -> str:
        """What tells it from others. The signature in the query of a URL changes, and is left out."""
        identity = self.data.replace("-", "+").replace("_", "/") or re.sub(r"\?.*(?i:sig|token).*", "", self.reference)
        return self.removed_checksum or f"{zlib.crc32(identity.encode(errors='replace')):08x}"

    @property
    def placeholder(self) -> str:
        """The text that takes its place in a message that is too large."""
        return f"[{self.kind} {self.checksum} not kept]"


def read_fields(message: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the fields of a message. LangChain's `messages_to_dict` nests them."""
    return {**message, **message["data"]} if isinstance(message.get("data"), dict) else message


def read_parts(fields: Mapping[str, Any]) -> list[Any]:
    content = fields.get("content", fields.get("parts", fields.get("output")))
    return content if isinstance(content, list) else [content]


def find_attachments(fields: Mapping[str, Any]) -> list[Attachment]:
    """Return the attachments of a message, in their order."""
    found = [*map(read_attachment, read_parts(fields)), read_spoken_reply(fields), _read_transcription(fields)]
    return [attachment for attachment in found if attachment]


def read_spoken_reply(fields: Mapping[str, Any]) -> Attachment | None:
    """Return the sound that OpenAI's chat completions have beside the content. Its `reference` is its ID."""
    extra = fields.get("additional_kwargs")
    audio = fields.get("audio") or (extra.get("audio") if isinstance(extra, dict) else None)
    if not isinstance(audio, dict):
        return None
    data, id_, transcript = (_select_text(audio.items(), [name]) for name in ("data", "id", "transcript"))
    return Attachment("audio", data=data, reference=id_, transcript=transcript)


def read_attachment(part: Any) -> Attachment | None:
    """Return what a part of a message has; None for a text, a tool call or a model's reasoning.

    >>> read_attachment({"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA"}}).data
    'AAAA'
    """
    if not isinstance(part, dict) or part.get("thought"):
        return None
    if isinstance(part.get("text"), str) and (match := _PLACEHOLDER.fullmatch(part["text"])):
        return Attachment(match[1], removed_checksum=match[2])
    spoken = _read_transcription(part)
    kind = _PART_KINDS.get(str(part.get("type"))) or ("file" if any(map(part.get, _GEMINI_FIELDS)) else None)
    if kind is None:
        return spoken
    values = list(_flatten(part, _MAX_DEPTH))
    media_type, data, reference = _select_text(values, _TYPE_FIELDS), "", ""
    is_plain_text = any(name in ("type", "source_type") and value == "text" for name, value in values)
    for name, value in values:
        if name not in _SOURCE_FIELDS or not isinstance(value, str) or data:
            continue
        if match := _DATA_URL.match(value):
            media_type, data = match[1] or media_type, value[match.end() :]
        elif name in _DATA_FIELDS and not is_plain_text and _BASE64.fullmatch(value):
            data, media_type = value, media_type or (_REALTIME_TYPE if name == "audio" else "")
        else:
            reference = reference or value
    if kind == "file" and (family := media_type.partition("/")[0]) in KINDS:
        kind = family
    transcript = _select_text(values, ["transcript"]) or (spoken.transcript if spoken else "")
    return Attachment(kind, media_type, data, reference, transcript)


def _read_transcription(fields: Mapping[str, Any]) -> Attachment | None:
    """Return the speech of which Gemini has given the words."""
    values = (fields[name] for name in _TRANSCRIPT_FIELDS if isinstance(fields.get(name), dict))
    text = _select_text((item for value in values for item in value.items()), ["text"])
    return Attachment("audio", transcript=text) if text else None


def _flatten(fields: Mapping[str, Any], depth: int) -> Iterator[tuple[str, Any]]:
    for name, value in fields.items():
        if not isinstance(value, dict):
            yield name, value
        elif name in _SOURCE_FIELDS and depth:
            yield from _flatten(value, depth - 1)


def _select_text(values: Iterable[tuple[str, Any]], names: Iterable[str]) -> str:
    return next((value for name, value in values if name in names and isinstance(value, str) and value.strip()), "")
