"""Tell an author's own words from others in the same text: quoted mails, transcripts, code, and pasted texts.

"I live in Oslo" is only true of the author in the author's own words. Quotation marks are left to the reader of
sentences.
"""

import re
from collections.abc import Iterable, Iterator

from engine.text.english import read_words
from engine.text.machine_text import blank_machine_text
from engine.text.pasted_text import find_pasted

_FENCE = re.compile(r"\s*(?:```|~~~)")
_MAIL_QUOTE = re.compile(r"\s*>")
_QUOTE_FOLLOWS = re.compile(r"\bwrote:\s*\Z")
"""The end of "On Monday, Ada wrote:", after which mail programs quote."""
_ORIGINAL_MAIL = re.compile(
    r"\W*(?:original message|(?:begin )?forwarded message)\W*\Z|\W*(?:re: *)*(?:fwd?|forwarded)(?::| from\b)",
    re.IGNORECASE,
)
_SENDER = re.compile(
    r"\W{0,2}from:\W{0,3}(?P<name>[^\n]*)\n\W{0,2}(?:sent|date|to|cc|subject|reply-to):", re.IGNORECASE
)
"""The header of a mail."""
_CLOCK = r"(?:\[[^\]\n]{0,30}\d:\d\d[^\]\n]{0,9}\]|\d{1,2}:\d\d(?::\d\d)?(?: ?[ap]m)?)"
_LABEL = re.compile(
    rf"\W{{0,4}}(?:{_CLOCK}\W{{1,3}})?"
    r"(?P<name>[A-Z][\w.'’-]*(?: [A-Z][\w.'’-]*){0,2}|user|assistant|system|human|bot|agent|customer):[ \t]+\S"
)
"""Who says a line of a conversation: "[10:02] Ada Byron: Hello"."""
_OWN_LABELS = read_words("words.own_words.own_labels")
_REPORT = re.compile(
    r"(?<![\w’'])(?P<subject>[\w’']{1,40}) (?:just |always |also |then |once )?"
    r"(?:said|says|wrote|writes|replied|answered|texted|posted|asked|told (?:me|us|him|her|them))\b"
    r"[^:.!?\n]{0,40}:(?=\s)"
)
_SAYING = re.compile(
    r"\bas (?!I\b|we\b|you\b)[^,.!?\n]{1,40} (?:said|says|wrote|writes|put it|goes|sings|sang)\b[^,.!?\n]{0,20},"
    r"[^.!?\n]*",
    re.IGNORECASE,
)
"""A sentence such as "As the song goes, I love rock and roll"."""
_WORK_ON_TEXT = re.compile(
    r"(?:(?:\A|[.!?,\n]\W{0,5}|\b(?:please|you|me|and) )"
    r"(?:translate|rewrite|rephrase|reword|paraphrase|proofread|summari[sz]e|correct|improve|shorten|write|draft"
    r"|compose|generate|polish)"
    r"|\b(?:draft|lyrics|prompt|template|example|sample|excerpt|transcript|caption|sentence|paragraph|dialogue|poem"
    r"|essay|bio|cover letter))\b[^:.!?\n]{0,80}:(?=\s)",
    re.IGNORECASE,
)
"""What announces a text in which "I" may be anybody: "Translate this: …", "Here is my draft: …"."""


def keep_own_words(text: str, author: str) -> str:
    """Return the text with spaces instead of what isn't in the author's own words. Nothing else moves."""
    own_text = "".join(_keep_own_lines(blank_machine_text(text), author))
    own_text = _blank_spans(own_text, find_pasted(text))
    if announcement := _WORK_ON_TEXT.search(own_text):
        own_text = own_text[: announcement.end()] + _blank(own_text[announcement.end() :])
    return _SAYING.sub(lambda saying: _blank(saying[0]), own_text)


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
            sender, label = _SENDER.match(text, start), _LABEL.match(line)
            if sender:
                is_mail = names.isdisjoint(re.findall(r"\w+", sender["name"].casefold()))
            elif quote_follows or _ORIGINAL_MAIL.match(line):
                is_mail = True
            elif label:
                speaker = set(label["name"].casefold().split())
                is_other_speaker = speaker.isdisjoint(names | _OWN_LABELS)
            quote_follows = _QUOTE_FOLLOWS.search(line) is not None
            report = _find_report(line)
            yield _blank(line) if is_mail or is_other_speaker else line[:report] + _blank(line[report:])
            is_other_speaker |= report < len(line) and not line[report:].strip()
        start += len(line)


def _find_report(line: str) -> int:
    """Return where the words of somebody else begin: after "Ada said:", but not after "I said:"."""
    reports = (report for report in _REPORT.finditer(line) if report["subject"].lower() not in ("i", "we"))
    return next((report.end() for report in reports), len(line))
