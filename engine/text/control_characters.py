"""Read texts that have control characters, such as the colour codes in the output of a tool. They are stored unchanged,
and left out wherever the words matter."""

import re

_ESCAPE_SEQUENCE = (
    r"\x1b\[[0-?]*[ -/]*[@-~]"  # colours and movements of the cursor
    r"|\x1b\][^\x07\x1b\n]{0,2048}(?:\x07|\x1b\\)"  # titles and the addresses of links
    r"|\x1b[ -/]+[0-~]|\x1b[78=>]"  # character sets and modes
)
_CONTROL = re.compile(rf"(?P<sequence>{_ESCAPE_SEQUENCE})|[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


def remove_control_characters(text: str) -> str:
    """Return the text without escape sequences, which may be inside a word, and with a space for each other control
    character. Tabs and line breaks stay."""
    return text if text.isprintable() else _CONTROL.sub(lambda match: "" if match["sequence"] else " ", text)


def blank_control_characters(text: str) -> str:
    """Return the text with spaces in place of escape sequences and control characters, so that all other characters
    keep their positions."""
    return text if text.isprintable() else _CONTROL.sub(lambda match: " " * len(match[0]), text)
