"""Decide whether a command in a message is its author's, by the sentences around it.

`pasted_text` finds texts that begin at a line break or a colon. But a text can be announced by any sentence before it,
or be asked about afterwards. Nothing then says where it ends, so no command near it counts. This is stricter than for
other facts, since an instruction is in every prompt.
"""

import re

from engine.text.english import read_words
from engine.text.facts.vocabulary import INSTRUCTIONS
from engine.text.noise_filter import detect_noise
from engine.text.pasted_text import ADOPTS, DOCUMENT, OWN_LABEL, find_end, is_in_document
from engine.text.sentences import find_sentences


def _compile(*patterns: str) -> re.Pattern[str]:
    return re.compile("|".join(patterns), re.IGNORECASE)


def _any_of(table: str) -> str:
    return rf"\b(?:{'|'.join(sorted(read_words(f'words.announcements.{table}')))})\b"


_TEXT = rf"(?:\b{DOCUMENT}|{_any_of('texts')}|https?://\S+|\w\.(?:com|org|net)\b)"
_SAID, _PASSED_ON, _READ = _any_of("said"), _any_of("passed_on"), _any_of("read")
_PREPOSITION = r"(?:from|on|in|at|to|by|under|via|off|for|into|out)\b"
_BARE_THIS = rf"\b(?:this|these)(?=\W*\Z|,| (?:{_PREPOSITION}|today|yesterday|earlier|online|and|please))"
_CLAUSE = r"(?:\A\W*|[,;:] )(?:(?:and|so|ok|okay|now|well|please|just|(?:can|could|would) you) )*"
_OPENING = r"\A\W*(?:\w+, |(?:and|but|so|also|now|please) )?"
_ANNOUNCES = _compile(
    # It presents something: "Here is …", "This is from …".
    rf"{_CLAUSE}here(?:'?s| (?:is|are|comes?|goes|it|they|you))\b",
    r"\b(?:the following|follows|below(?=\W*\Z|,| is| are| you)|attached|enclosed"
    r"|verbatim|word for word|not (?:mine|my words))\b",
    rf"\b(?:this|these|next|the rest) (?:\w+ ){{0,2}}(?:is|are|was|were|came|comes) "
    rf"(?:what|how(?! I)|{_PREPOSITION})",
    rf"\b(?:this|these) (?:is|are|was) .{{0,40}}{_TEXT}",
    # Whatever its verb, it brings up a text that the agent doesn't know yet, or a thing that it doesn't name.
    rf"\b(?:an?|another|some|this|their|his|her|its|\w+'s) (?:[\w-]+ ){{0,2}}{_TEXT}|{_TEXT} off?\b",
    rf"\bsomething\b|\bwhat (?:\w+ ){{1,3}}{_PASSED_ON}"
    rf"|\A(?!I\b|we\b).*{_BARE_THIS}"
    rf"|\bthis (?:just )?\w+ed {_PREPOSITION}",
    rf"{_CLAUSE}(?:translate|summari[sz]e|proofread)\b",
    # It reports speech, but not what was said: "The label reads."
    rf"{_SAID}(?: (?:me|us|back|so|like|this|that))*(?:\W*\Z|:| (?:to (?:me|us)|on|in|at|today|yesterday)\b)",
    # It tells where a text is from, or asks to read one.
    rf"(?:{_SAID}|{_PASSED_ON}|{_CLAUSE}(?:\w+ a )?{_READ}).{{0,40}}(?:{_TEXT}|{_BARE_THIS})",
    rf"(?:\bthis|{_TEXT}) (?:\w+ ){{0,3}}{_PASSED_ON}|{_TEXT} (?:from|by)\b",
    r"\b(?:quot(?:e|ing)|past(?:ed|ing|e (?:it|th\w+))|forward(?:ed|ing)|according to)\b",
    # It is a header.
    rf"\A\W*(?:{_PASSED_ON}|\w+e[dn]) (?:from|by|on|in|via)\b",
    r"\A\W*(?:fwd?|from|via|source|begin|start of)\b|\A[\[(<].*[\])>]\Z|\S@\S+\.\w+\W*\Z(?<=[>:])|\Ahttps?://",
)
_ASKS_ABOUT_TEXT = _compile(
    rf"\b(?:think|make|thoughts|opinion) (?:of|about|on) (?:it|this|that)\b|\b(?:this|that) {_TEXT}.*\?",
    rf"\b(?:it|this|that) (?:\w+ ){{0,2}}{_any_of('judgements')}.*\?|\b(?:trust|believe) (?:it|this|that)\b.*\?",
)
_ATTRIBUTES = _compile(
    rf"(?:{_PASSED_ON}(?<!got)|translate|summari[sz]e) (?:me |us )?(?:this|that)(?:\W*\Z| online| {_PREPOSITION})",
    rf"\A\W*(?:that|this|the above)(?:'s| is| was| came) "
    rf"(?:from|by|(?:what|how) (?!I\b|we\b).*(?:{_SAID}|{_PASSED_ON}))",
    rf"\A\W*(?:source:|(?:copied|pasted|quoted|taken) from|end of (?:the )?{_TEXT})|\A[—(] ?(?:from|via)\b",
)
_OWN_TEXT = _compile(rf"\b(?:my|our|your) (?:\w+ )?{_TEXT}")
_NAMES_TEXT = _compile(_TEXT)
_HAS_VERB = _compile(_any_of("verbs"), r"'(?:m|re|ve|ll|t)\b", r"\w\wed\W*\Z")
_IS_OWN = _compile(
    rf"\bhere(?:'?s| is| are) (?:(?:\w+ ){{1,3}}{_any_of('own_things')}\W*\Z"
    r"|(?:what|how) (?:I|we)(?:'d)? (?:want|need|like))",
    rf"{_OPENING}(?:your?|thanks?|sorry|let's|always|never|don'?t|do not|stop|if|{_any_of('edit')})\b",
    r"\A\W*(?:from (?:now|today)|going forward|(?:as|like) I|I (?:\w+ )?(?:said|told you))\b",
)
"""A sentence about the agent or its work."""
_LABEL = re.compile(r"(\w[\w .@'-]{0,40}):(?:\s|\Z)")
_OWN_LABELS = read_words("words.own_words.own_labels") - {"re", "reply"}
_MAX_FRAGMENT_WORDS, _REACH = 6, 3_000
"""Words of a caption, and the characters at each end of a message in which the author's sentences are looked for."""
_EDGE_SENTENCES = 5
"""Sentences that are read at each end and before a command: a long message may have a thousand commands."""


def can_instruct(text: str, start: int) -> bool:
    """Return whether a command at this character is addressed to the agent by the author of the text."""
    return not (is_in_document(text, start) or is_announced(text, start))


def is_announced(text: str, start: int) -> bool:
    """Return whether other sentences present the one at this character as somebody else's."""
    text = text.replace("’", "'")
    spans, position = find_sentences(text[: min(start, _REACH)]), 0
    for number, (first, end) in enumerate(spans, 1):
        if first < position:
            continue
        if text.startswith("```", first):
            position = find_end(text, first)
        elif _EDGE_SENTENCES < number <= len(spans) - _EDGE_SENTENCES:
            continue
        elif _announces(text[first:end]) or (
            number == 1 and text.startswith(("\r", "\n"), end) and _is_header(text[first:end])
        ):
            # Only delimiters that follow at once enclose the text. Later ones may be a part of it.
            position = find_end(text, spans[number][0]) if number < len(spans) else len(text)
        if position > start:
            return True
    tail = text[max(start, len(text) - _REACH) :]
    for sentence in (tail[first:end] for first, end in find_sentences(tail)[1:][-_EDGE_SENTENCES:]):
        is_followed_by_text = sentence.endswith(":") or f"{sentence}\n" in tail.rstrip()
        if _ATTRIBUTES.search(sentence) or (_ASKS_ABOUT_TEXT.search(sentence) and not is_followed_by_text):
            return True
    return False


def _is_header(line: str) -> bool:
    """Return whether a line is a caption, such as "Eve, 10:32": no sentence, no small talk and no item of a list."""
    is_caption = line[0].isupper() and line[-1].isalnum() and len(line.split()) <= _MAX_FRAGMENT_WORDS
    is_own = any(each.search(line) for each in (_HAS_VERB, _IS_OWN, ADOPTS, OWN_LABEL))
    is_command = line.split(maxsplit=1)[0].lower() in INSTRUCTIONS
    return is_caption and not (is_own or is_command or detect_noise(line))


def _announces(sentence: str) -> bool:
    if sentence.lower().startswith("re:"):
        return True
    sentence = _OWN_TEXT.sub("", sentence)
    if _IS_OWN.search(sentence) or (ADOPTS.search(sentence) and not re.search(f"{_SAID}|{_PASSED_ON}", sentence)):
        return False
    if _ANNOUNCES.search(sentence) or _ASKS_ABOUT_TEXT.search(sentence):
        return True
    if (label := _LABEL.match(sentence)) and len(words := label[1].lower().split()) <= 2:
        return _OWN_LABELS.isdisjoint(words) and not OWN_LABEL.search(label[1])
    is_fragment = len(sentence.split()) <= _MAX_FRAGMENT_WORDS and not _HAS_VERB.search(sentence)
    return is_fragment and _NAMES_TEXT.search(sentence) is not None and not OWN_LABEL.search(sentence)
