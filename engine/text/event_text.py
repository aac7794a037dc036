"""The text of an event as consolidation reads it. Everything derived comes from here, and so has no secrets, no
invisible characters, and nothing that a program has injected. The event itself stays as it was recorded."""

from weakref import WeakValueDictionary

from engine.model.documents import LINKS_KEY, format_header, is_section, read_metadata
from engine.model.state import ItemState
from engine.text.event_attachments import read_attachments
from engine.text.links import blank_link_syntax, move_link, parse_links
from engine.text.noise_filter import detect_noise
from memql.text.cleaning import CleanText, clean_message

_cleaned: WeakValueDictionary[str, CleanText] = WeakValueDictionary()
"""The results that a caller still has. So the steps of one batch share them, and no text stays after it."""


def clean_content(event: ItemState) -> CleanText:
    """Return the clean text of an event, which can locate its parts in the recorded one."""
    content = str(event.properties.get("content") or "")
    if (cleaned := _cleaned.get(content)) is None:
        cleaned = _cleaned[content] = clean_message(content)
    return cleaned


def read_memory_text(event: ItemState) -> str:
    """Return the text of an event's memory: that of a section begins with its title and headings. Words that
    would be noise without their picture, such as "This one!", get its mark."""
    header = clean_message(format_header(read_metadata(event))).text.strip() if is_section(event) else ""
    text = read_content(event)
    if "payload" in event.properties and detect_noise(text):
        kinds = dict.fromkeys(each.kind for each in read_attachments(event) if not each.transcript)
        text = " ".join(filter(None, [text, *(f"[{kind}]" for kind in kinds)]))
    return f"{header}\n\n{text}" if header else text


def read_content(event: ItemState) -> str:
    """Return the clean text of an event; empty if it has none."""
    return clean_content(event).text


def read_prose(event: ItemState) -> str:
    """Return the clean text of an event in which to find names: that of a section without the syntax of wiki links."""
    text = read_content(event)
    if not is_section(event):
        return text

    content = str(event.properties.get("content") or "")
    links = parse_links(read_metadata(event).get(LINKS_KEY), content)
    return blank_link_syntax(text, [moved for link in links for moved in move_link(link, content, text)])
