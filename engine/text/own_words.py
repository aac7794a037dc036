"""Tell an author's own words from others in the same text: quoted mails, transcripts, code, and pasted texts.

"I live in Oslo" is only true of the author in the author's own words. Quotation marks are left to the reader of
sentences.
"""

import re
from collections.abc import Iterable, Iterator

from engine.text.english import read_words
from engine.text.english.pastes import ORIGINAL_MAIL, QUOTE_FOLLOWS, REPORT, SAYING, SENDER, SPEAKER_LABEL, WORK_ON_TEXT
from engine.text.machine_text import blank_machine_text
from engine.text.pasted_text import find_pasted

_FENCE = re.compile(r"\s*(?:```|~~~)")
_MAIL_QUOTE = re.compile(r"\s*>")
_OWN_LABELS = read_words("words.own_words.own_labels")


def keep_own_words(text: str, author: str) -> str:
    """Return the text with spaces instead of what isn't in the author's own words. Nothing else moves."""
    own_text = "".join(_keep_own_lines(blank_machine_text(text), author))
    own_text = _blank_spans(own_text, find_pasted(text))
    if announcement := WORK_ON_TEXT.search(own_text):
        own_text = own_text[: announcement.end()] + _blank(own_text[announcement.end() :])
    return SAYING.sub(lambda saying: _blank(saying[0]), own_text)


def blank_own_label(sentence: str) -> str:
    """Return a sentence with spaces in place of a label such as "PS:", which names no speaker."""
    label, _, rest = sentence.partition(":")
    return rest.rjust(len(sentence)) if rest and label.lower() in _OWN_LABELS else sentence


def _blank(text: str) -> str:
    return "\n".join(" " * len(line) for line in text.split("\n"))


def _blank_spans(text: str, spans: Iterable[tuple[int, int]]) -> str:
    parts, position = [], 0
    for start, end in sorted(spans):
        if end > position:
            parts += [text[position:start], _blank(text[max(start, position) : end])]
            position = end
    return "".join(parts) + text[position:]


def _keep_own_lines(text: str, author: str) -> Iterator[str]:
    """Yield the lines, blank if somebody else says them."""
    start, names = 0, set(author.casefold().split())
    is_code = is_mail = is_other_speaker = quote_follows = False
    for line in text.splitlines(keepends=True):
        if fence := _FENCE.match(line):
            is_code = not is_code
            yield _blank(line[: fence.end()]) + (_blank if is_code else str)(line[fence.end() :])
        elif is_code or _MAIL_QUOTE.match(line):
            quote_follows = False
            yield _blank(line)
        elif not line.strip():
            is_other_speaker = False
            yield line
        else:
            sender, label = SENDER.match(text, start), SPEAKER_LABEL.match(line)
            if sender:
                is_mail = names.isdisjoint(re.findall(r"\w+", sender["name"].casefold()))
            elif quote_follows or ORIGINAL_MAIL.match(line):
                is_mail = True
            elif label:
                speaker = set(label["name"].casefold().split())
                is_other_speaker = speaker.isdisjoint(names | _OWN_LABELS)
            quote_follows = QUOTE_FOLLOWS.search(line) is not None
            report = _find_report(line)
            yield _blank(line) if is_mail or is_other_speaker else line[:report] + _blank(line[report:])
            is_other_speaker |= report < len(line) and not line[report:].strip()
        start += len(line)


def _find_report(line: str) -> int:
    """Return where the words of somebody else begin: after "Ada said:", but not after "I said:"."""
    reports = (report for report in REPORT.finditer(line) if report["subject"].lower() not in ("i", "we"))
    return next((report.end() for report in reports), len(line))
