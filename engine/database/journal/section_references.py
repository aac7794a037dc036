"""References between the contents of sections, by which the journal's file holds what these share only once.

A section is an event and a memory. The memory quotes the event's text after its headings, and both have its place in
the document, most of which the next section repeats. A packed content has references to the bytes of another content,
its source, instead of those parts. Nothing is compressed: each text is whole in the source, where a search finds it.

A packed content is its own parts and references in turn, each after a byte 1, which JSON never has. A reference is the
start and the end of some bytes in the source, such as `26:310`.
"""

from contextlib import suppress

from engine.model.documents import DOCUMENT_ROLE

_SEPARATOR = b"\1"
_CONTENT_START = b'{"properties":{"'
PACKED_START = _SEPARATOR + _CONTENT_START
"""The first bytes of a packed content."""
SECTION_MARK = b'"role":"%b"' % DOCUMENT_ROLE.encode()
"""A part of the content of each section."""

_MEMORY_START = _CONTENT_START + b'text"'
_TEXT_START = b'":"'
_TEXT_END = b'","'
_HEADINGS_END = b"\\n\\n"
_HEADING_SEPARATOR = " › ".encode()
_PLACE_START = b'"metadata":'
_PLACE_END = b',"order":'
_FIELD_SEPARATOR = b',"'
_MIN_SHARED_BYTES = 20
"""A reference takes about half as many."""


def pack_section(content: bytes, source: bytes) -> bytes:
    """Return the JSON of a section with references to that of another; any other JSON as it is.

    >>> event = b'{"properties":{"content":"Refunds take five working days.","role":"document"}}'
    >>> memory = b'{"properties":{"text":"Refunds take five working days.","role":"document"}}'
    >>> pack_section(event, memory).split(b"\\1")
    [b'', b'{"properties":{"content":"', b'23:54', b'","role":"document"}}']
    """
    if SECTION_MARK not in content or SECTION_MARK not in source or not content.startswith(_CONTENT_START):
        return content

    parts = [b""]
    copied_end = 0
    for piece in _list_pieces(content, source):
        if len(piece) < _MIN_SHARED_BYTES or (source_start := source.find(piece)) < 0:
            continue
        if (start := content.find(piece, copied_end or len(_CONTENT_START))) >= 0:
            parts += (content[copied_end:start], b"%d:%d" % (source_start, source_start + len(piece)))
            copied_end = start + len(piece)
    return _SEPARATOR.join((*parts, content[copied_end:])) if copied_end else content


def unpack_section(packed: bytes, source: bytes) -> bytes:
    """Return the JSON that was packed. If either is damaged, the result fails its checksum or digest."""
    parts = packed.split(_SEPARATOR)
    with suppress(ValueError):
        for index in range(2, len(parts), 2):
            start, end = parts[index].split(b":")
            parts[index] = source[int(start) : int(end)]
    return b"".join(parts)


def _list_pieces(content: bytes, source: bytes) -> list[bytes]:
    """Return the parts of a section that its source may have too, in their order. A wrong guess only costs space."""
    text_start = content.find(_TEXT_START) + len(_TEXT_START)
    text = content[text_start : content.find(_TEXT_END, text_start)]
    if text in source or not content.startswith(_MEMORY_START):
        pieces = [text]
    else:
        headings, _, quote = text.partition(_HEADINGS_END)
        pieces = [*headings.split(_HEADING_SEPARATOR), quote]

    place = content[content.find(_PLACE_START) : content.rfind(_PLACE_END)]
    return [*pieces, place] if place in source else pieces + place.split(_FIELD_SEPARATOR)
