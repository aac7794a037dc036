"""Find the parts of a message that its author has pasted: by the words that present them, or by their form.

A text without either can't be told from the author's own. In doubt a text counts as pasted: it is still remembered and
found, whereas a wrong instruction would be in every prompt.
"""

import re
from collections.abc import Iterator

from engine.text.passages import Span
from engine.text.sentences import split_sentences

DOCUMENT = (
    r"(?:readme|files?|docs?|documents?|documentation|e-?mails?|mails?|messages?|texts?|articles?|posts?|pages?"
    r"|reviews?|comments?|tickets?|threads?|logs?|output|letters?|guides?|guidelines|manual|polic(?:y|ies)|contract"
    r"|report|spec|snippet|passage|section|chapter|story|tweet|cv|resume|résumé|listing|ad|newsletter|response|reply"
    r"|contents?|results?|tutorial|checklist|changelog|wiki|website|blog|forum|handbook|prompt|transcript|draft|essay"
    r"|(?<!my )(?:notes?|instructions|issue|description|profile)|[\w-]{1,40}\.(?:md|txt|pdf|docx?|rst|html?|ya?ml))\b"
)
_WORK = (
    r"(?:review|check|read|look|explain|summari[sz]e|summary|tl;?dr|translate|fix|edit|rewrite|proofread|analy[sz]e|rate"
    r"|classify|extract|convert|format|shorten|improve|answer|reply|respond|compare|thoughts|feedback|think|mean|clean)"
)
_THIS = (
    r"(?:this|these|following|below|attached)\b"
    r"(?! (?:week|month|year|morning|afternoon|evening|time|days|spring|summer|autumn|fall|winter|(?!yester|to)\w+day))"
)
_RECEIVED = (
    r"(?:found|got|received|saw|sent|forwarded|fwd?|shared|past(?:ed|ing)|copied|came across|returned|says|reads)"
)
_NO_TEXT = r"(?:bug|issue|problem|error|test|function|method|class|feature|one|way|is|was|will|would|should|works?)\b"
_THIS_TEXT = rf"{_THIS}(?! {_NO_TEXT})"
_THIS_ALONE = rf"{_THIS}(?=\W*\Z|,| (?:from|on|in|at|to|online|today|yesterday|earlier|and)\b)"
_PRESENTS = re.compile(
    rf"(?<!\bI )(?<!\bwe )\b{_WORK}\b.{{0,40}}\b{_THIS_TEXT}|\b{_RECEIVED}\b.{{0,20}}\b{_THIS_ALONE}"
    rf"|\b(?:{_THIS}|here['’]?s|here (?:is|are)).{{0,30}}\b{DOCUMENT}|\b{DOCUMENT} (?:below|follows)"
    rf"|\b{_THIS}.{{0,30}}\?|\A\W*(?:please )?{_WORK}(?: please| pls)?\W*\Z",
    re.IGNORECASE,
)
"""A sentence that points to a text: "Can you check this?", "Here is the README"."""
_PRESENTS_INLINE = re.compile(
    rf"\b(?:summari[sz]e|translate|proofread|classify|rewrite) (?:the )?{_THIS}(?: \w+)? {DOCUMENT}"
    r"[^.?!:\n]{0,20}[.?] "
    rf"|\b(?:here['’]?s|(?:here|below|the following|what follows) is) (?:an?|the|some) (?:\w+ ){{0,2}}{DOCUMENT}"
    r"(?![^.?!]{0,40}\b(?:about me|for you))[^.?!:\n]{0,60}[.!] (?=[^\n]*\w)",
    re.IGNORECASE,
)
"""More is needed if the text follows in the same line, without a colon."""
_OWN_MATTER = re.compile(r"(?:is|s) (?:the|an?) (?:\w+ )?(?:issue|story|note|results?)\W*\Z", re.IGNORECASE)
"""As in "Here's the issue.", after which the author goes on."""
_LABELS = re.compile(rf"\b(?:{DOCUMENT}|{_RECEIVED}\b|{_WORK}\b|{_THIS})|\A\W*from\b|https?://", re.IGNORECASE)
"""Less is enough before a colon at the end of a line: "From the wiki:"."""
_POINTS_BACK = re.compile(
    rf"\b(?:{_WORK}\b.{{0,30}}|{DOCUMENT} )\babove\b|\b(?:this|that|above) (?:\w+ )?{DOCUMENT}"
    rf"|\b{_WORK}(?<!think)(?<!fix)(?<!improve)(?<!check) (?:all )?(?:this|that)\b"
    r"|\A\W*(?:please )?(?:summari[sz]e|tl;?dr|translate)\b",
    re.IGNORECASE,
)
ADOPTS = re.compile(
    rf"\A(?!.*\b(?!notes?|instructions){DOCUMENT}).*\b(?:remember|memori[sz]e|in mind|from now on|going forward"
    r"|about (?:me|myself)|(?:follow|obey|stick to|save|note) th(?:e|is|ese)\b|for you\W*\Z)"
    r"|\b(?:my|our) (?:\w+ )?(?:rules?|preferences|instructions|conventions|details|situation|news)\b"
    r"|\A\W*(?:\w+ )?notes?(?: to self)?\W*\Z|\A(?:when(?:ever)?|before|after) you\b(?!.*\bthis\b)",
    re.IGNORECASE,
)
"""Words with which an author presents a text as their own."""
OWN_LABEL = re.compile(
    r"\A(?:[\w,]+ ){0,4}(?:things?|rules?|requests?|reminders?|preferences?|conventions|also|btw|please|important)\b",
    re.IGNORECASE,
)
"""A line before the author's own commands: "Two more things:"."""
_BOUNDARY = re.compile(r"\n|:(?=[ \t]+\S)")
_DELIMITER = re.compile(r"^[ \t]*(?:[-=_*]{3,}+(?:[^\n]{0,60}[-=_*]{3})?|\"\"\"|'''|```[\w+-]*)[ \t\r]*$", re.MULTILINE)
_HEADING = re.compile(r"^ {0,3}#{1,6} +\S[^\n]*|^\S[^\n]{0,80}\n={3,}\r?$", re.MULTILINE)
_OPENING_TAG = re.compile(r"(?<!`)<([A-Za-z][\w:-]{0,40})(?:\s[^<>]{0,500})?>")
_ENCLOSED = re.compile(r'""".*?(?:"""|\Z)|<!--.*?(?:-->|\Z)', re.DOTALL)
_INLINE_TAGS = frozenset("b i u em strong span a p br user_query user_message user_input".split())
_QUOTATION = re.compile(r'(?:>[^\n]*\n?)+|".*"|“.*”|<([\w-]+)[^<>]*>.*</\1>', re.DOTALL)
_REMARK = re.compile(r"\s*+(?:(?:btw|also|ps)\W+)?(?:I|my|we)\b[^.!?\n]{0,120}\W*\Z", re.IGNORECASE)
_SPACE = re.compile(r"\s*")
_MAX_INTRODUCTION = 300
"""Characters before a text in which the words that present it are looked for."""
_MAX_BOUNDARIES = 200
_MAX_INSTRUCTING_PARAGRAPHS = 5
"""Paragraphs of a message beyond which it is a document, whose commands are addressed to its readers."""
_DOCUMENT_FORM = re.compile(
    rf"{_HEADING.pattern}|{_DELIMITER.pattern}|^Subject: |^Dear \w|^[A-Z][A-Z ]{{4,60}}$", re.MULTILINE
)


def find_pasted(text: str) -> Iterator[Span]:
    """Yield the pasted parts of a message. They may overlap."""
    yield from (match.span() for match in _ENCLOSED.finditer(text))
    yield from _find_elements(text)
    yield from _find_presented(text)
    inline = _PRESENTS_INLINE.search(text, 0, _MAX_INTRODUCTION)
    if inline and not _OWN_MATTER.search(inline[0]):
        yield inline.end(), len(text)
    body, separator, last_paragraph = text.rstrip().rpartition("\n\n")
    is_request = separator and len(last_paragraph) <= _MAX_INTRODUCTION and _POINTS_BACK.search(last_paragraph)
    is_text = "```" not in body and ("\n" in body or len(split_sentences(body)) > 1 or "above" in last_paragraph)
    if is_request and is_text and not ADOPTS.search(last_paragraph):
        yield 0, len(body)


def is_in_document(text: str, start: int) -> bool:
    """Return whether this character is inside of what looks like a document, unless the author adopts that:
    "Remember my rules:"."""
    before = re.sub(r"```.*?```", "", text[:start], flags=re.DOTALL)
    first_line = text.lstrip().partition("\n")[0]
    if ADOPTS.search(first_line[:_MAX_INTRODUCTION]):
        return False
    paragraph_count = sum(bool(part.strip()) for part in re.split(r"\n\s*\n", before))
    if paragraph_count > _MAX_INSTRUCTING_PARAGRAPHS or _DOCUMENT_FORM.search(before):
        return True
    labels = (line.strip() for line in before.split("\n")[:-1] if line.rstrip().endswith(":"))
    return "```" not in text[:start] and not all(ADOPTS.search(label) or OWN_LABEL.search(label) for label in labels)


def _find_elements(text: str) -> Iterator[Span]:
    """Yield what applications wrap in tags, such as `<document>`."""
    seen = set(_INLINE_TAGS)
    for tag in _OPENING_TAG.finditer(text):
        if tag[1] not in seen and len(seen) < _MAX_BOUNDARIES:
            seen.add(tag[1])
            if (end := text.rfind(f"</{tag[1]}>", tag.end())) >= 0:
                yield tag.start(), end + len(tag[1]) + len("</>")


def _find_presented(text: str) -> Iterator[Span]:
    """Yield the texts that follow words which present them. Each goes on to the end, unless it has delimiters."""
    position = 0
    for _ in range(_MAX_BOUNDARIES):
        if not (boundary := _BOUNDARY.search(text, position)):
            return
        line = text[max(0, boundary.start() - _MAX_INTRODUCTION) : boundary.start()].rpartition("\n")[2].strip()
        space = _SPACE.match(text, boundary.end())
        position = start = space.end() if space else boundary.end()
        # "Is this recipe safe?" may well be followed by a line with the author's allergy.
        is_remark = line.endswith("?") and _REMARK.match(text, boundary.end())
        if start == len(text) or is_remark or text.count("```", 0, start) % 2:
            continue
        if _presents_text(line, ends_line=boundary[0] == "\n", follows=text[start : start + 100]):
            position = find_end(text, start)
            yield start, position


def _presents_text(line: str, *, ends_line: bool, follows: str) -> bool:
    sentences = split_sentences(line)
    if not line or ADOPTS.search(sentences[-1]) or line.startswith("#"):
        return False
    if not ends_line:
        is_own = line.count('"') % 2 or sentences[-1].lower() in ("edit", "answer", "reply")
        return not is_own and _PRESENTS.search(sentences[-1]) is not None
    is_labelled = line.endswith(":") and _LABELS.search(sentences[-1])
    is_framed = (_HEADING.match(follows) or _DELIMITER.match(follows)) and (line[-1] in ":?" or _LABELS.search(line))
    return bool(is_labelled or is_framed or any(map(_PRESENTS.search, sentences[-2:])))


def find_end(text: str, start: int) -> int:
    """Return the end of the pasted text at `start`: after the last delimiter like its first, or else that of all."""
    if text.startswith("```", start):
        end = text.find("\n```", start)
        return len(text) if end < 0 else end + len("\n```")
    if opening := _DELIMITER.match(text, start):
        ends = [each.end() for each in _DELIMITER.finditer(text, opening.end()) if each[0].strip()[0] == text[start]]
        is_front_matter = re.match(r"\s*[a-z_]+: ", text[opening.end() : opening.end() + 50])
        return ends[-1] if ends and not is_front_matter else len(text)
    quotation = _QUOTATION.match(text, start)
    return quotation.end() if quotation else len(text)
