"""Separate what the sender of a mail wrote from the quoted history and the signature."""

import re
from dataclasses import dataclass

_SEPARATOR = re.compile(
    r"(?i)-{2,40} ?(?:original ?(?:message|nachricht)|forwarded (?:message|by.*)"
    r"|(?:ursprüngliche|weitergeleitete) nachricht|messaggio (?:originale|inoltrato)"
    r"|message (?:d'origine|transféré)|mensa[jg]em? (?:original|reenviado|encaminhada)"
    r"|oorspronkelijk bericht|исходное сообщение|原始邮件) ?-{2,}|begin forwarded message:"
)
_SENDER = re.compile(r"(?i)\*?(?:from|von|de|da|van|från|fra|od|от|发件人|差出人|보낸 사람) ?[:：]")
_SUBJECT = re.compile(
    r"(?i)\*?(?:subject|betreff|objet|asunto|assunto|oggetto|onderwerp|ämne|emne|temat|тема|主题|件名|제목) ?[:：]"
)
_VERB = re.compile(
    r"(?i)\b(?:wrote|writes|schrieb|a écrit|escribió|escreveu|ha scritto|schreef|skrev|написала?)\b|写道"
)
_ADDRESS_OR_TIME = re.compile(r"\w@\w|\d:\d\d")
_ATTRIBUTION_START = re.compile(r"(?:-* ?(?:On|Am|Le|El|Em|Il|Op|Den) .{0,30}|\d[\d./-]*)\d")
_DEVICE = re.compile(r"Sent from my \w+(?: \w+)?|Get Outlook for \S+|Von meinem \w+ gesendet")
_SCRUBBED_ATTACHMENT = re.compile(r"(?m)^-+ next part -+\n.* scrubbed\.\.\.\n(?:\w+ ?: .*\n?)*")
"""What the archives of Mailman have in the place of an attachment."""
_MAX_SIGNATURE_LINES = 10


@dataclass(frozen=True, slots=True)
class MailText:
    own: str
    quoted: str
    signature: str


def split_quotes(text: str) -> MailText:
    """Return the parts of a mail's text. Answers between and below quoted lines are the sender's own."""
    lines = [line.rstrip() for line in _SCRUBBED_ATTACHMENT.sub("[attachment]\n", text).splitlines()]
    end = next((index for index in range(len(lines)) if _begins_history(lines, index)), len(lines))
    own, quoted, signature = list[str](), list[str](), list[str]()
    for line in lines[:end]:
        if line.lstrip().startswith(">") and not re.match(r">=?\d", line):
            quoted += [*_take_attribution(own), line.lstrip("> ")]
            own.append("")
        elif _DEVICE.fullmatch(line):
            signature.append(line)
        else:
            own.append(line)
    while own and not own[-1].strip("_-\\ "):
        own.pop()
    start = max((index for index, line in enumerate(own) if line.lstrip("\\") == "--"), default=0)
    if start and sum(map(bool, own[start + 1 :])) <= _MAX_SIGNATURE_LINES:
        own, signature = own[:start], own[start + 1 :]
    return MailText(
        *(re.sub(r"\n{3,}", "\n\n", "\n".join(each)).strip() for each in (own, quoted + lines[end:], signature))
    )


def _begins_history(lines: list[str], index: int) -> bool:
    """Return whether an earlier mail follows without marks on its lines, as Outlook quotes it."""
    line, following = lines[index].strip(), [each.strip() for each in lines[index + 1 : index + 14] if each]
    if line.startswith(">") or not following or following[0].startswith(">"):
        return False
    if _SENDER.match(line):
        return any(map(_SUBJECT.match, following))
    is_attribution = _ATTRIBUTION_START.match(line) and _VERB.search(line) and _ADDRESS_OR_TIME.search(line)
    return bool(_SEPARATOR.fullmatch(line) or (is_attribution and line.endswith(":")))


def _take_attribution(lines: list[str]) -> list[str]:
    """Remove and return "On Monday, Ben wrote:" from the end. It may be wrapped."""
    while lines and not lines[-1]:
        lines.pop()
    if lines and _SEPARATOR.fullmatch(lines[-1]):
        return [lines.pop()]
    count = (
        2 if len(lines) > 1 and _ATTRIBUTION_START.match(lines[-2]) and not _ATTRIBUTION_START.match(lines[-1]) else 1
    )
    text = " ".join(lines[-count:])
    has_verb, has_date = _VERB.search(text), _ATTRIBUTION_START.match(text)
    if (
        len(text) > 250
        or not text.endswith((":", "：", ">"))
        or not (has_verb or ("@" in text and (has_date or "<" in text)))
    ):
        return []
    del lines[-count:]
    return [text]
