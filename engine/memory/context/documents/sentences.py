"""What the sentences of documents need of each other, and which of them say nothing new."""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence, Set
from itertools import islice, pairwise, takewhile

from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence
from engine.model.documents import read_body, read_headings, read_metadata
from engine.model.state import ItemState

_MIN_COPY_CHARACTERS = 20
"""A shorter section, such as "Yes, you can.", may answer another question in each document."""
_MIN_REPEATED_CHARACTERS = 40
_MIN_NEAR_COPY_TERMS, _NEAR_COPY_SHARE = 6, 0.7
_MAX_HEADING_CHARACTERS, _MIN_WRAPPED_LINE, _MAX_WRAPS = 80, 50, 3
_LEAD_IN_ENDS = (":", "?", "...", "…", "：", "？", "؟")
_LINK_LINE = re.compile(r"[-*+\d.)\s]*(?:!?\[[^\]\n]*\](?:\([^)\n]*\)|\[[^\]\n]*\])[\s,|·]*)+|\[[^\]\n]+\]: \S+")
_ITEM = re.compile(r"[-*+•]\s|\d{1,3}[.)]|\||```")
"""The start of an item of a list, a row of a table, or a block of code."""


def remove_copies(corpus: Corpus, sections: Sequence[ItemState]) -> list[ItemState]:
    """Of the sections with the same heading and text, keep that of the best document, and note the others as its
    copies. Those of another owner or domain are none, since it matters who says a thing."""
    ranks = {stream: rank for rank, stream in enumerate(dict.fromkeys(item.stream for item in sections))}
    equal = defaultdict(list)
    for item in sections:
        heading = tuple(read_headings(read_metadata(item))[-1:])
        body = " ".join(read_body(item).split())
        is_clear_alone = len(body) >= (_MIN_COPY_CHARACTERS if heading else _MAX_HEADING_CHARACTERS)
        equal[item.owner, item.domain, heading, body if is_clear_alone else item.id].append(item)
    kept = []
    for items in equal.values():  # Within one document, equal texts follow different questions.
        stream = min((item.stream for item in items), key=ranks.__getitem__)
        for item in (each for each in items if each.stream == stream):
            corpus.copies[item.dense] = [each for each in items if each.stream != stream]
            kept.append(item)
    return kept


def find_near_copies(sections: Sequence[Message], terms: Set[str]) -> set[Message]:
    """Return those of the sections, given the best first, of which another document has a better version, as a manual
    has for each model of a product. One that has more of the request's `terms`, such as that model's name, is none."""
    copies = set()
    for number, section in enumerate(sections):
        if len(section.terms) < _MIN_NEAR_COPY_TERMS:
            continue

        matched = (section.terms | section.heading_terms) & terms
        for better in sections[:number]:
            is_alike = len(section.terms & better.terms) >= _NEAR_COPY_SHARE * len(section.terms | better.terms)
            if is_alike and _is_sibling(section.item, better.item) and matched <= better.terms | better.heading_terms:
                copies.add(section)
    return copies


def _is_sibling(one: ItemState, other: ItemState) -> bool:
    """Return whether two sections are in different documents of the same owner and domain."""
    return one.stream != other.stream and (one.owner, one.domain) == (other.owner, other.domain)


def repeats_other_document(corpus: Corpus, sentence: Sentence, shown: Collection[Sentence], terms: Set[str]) -> bool:
    """Return whether another document, such as a near-copy, has said a sentence already, and the answer that it leads
    to. That doesn't count if only this one's headings have one of the request's `terms`, such as a product's name."""
    section, item = sentence.message, sentence.message.item
    if not section.is_section:
        return False
    said = {
        each.lower
        for each in shown
        if (other := each.message).is_section and _is_sibling(item, other.item)
        if (section.heading_terms & terms) - other.heading_terms <= other.terms
    }
    unit = [sentence, *find_answer_start(corpus, sentence)] if sentence.lower in said else []
    return sum(len(each.text) for each in unit) >= _MIN_REPEATED_CHARACTERS and all(it.lower in said for it in unit)


def select_content(section: Message) -> list[Sentence]:
    """Return the sentences of a section without its lists of links."""
    return [each for each in section.sentences if not is_link_list(each)]


def is_lead_in(sentence: Sentence) -> bool:
    """Return whether a sentence is of little use without the next: a question, "To return it:", or a heading."""
    return sentence.text.rstrip("*_").endswith(_LEAD_IN_ENDS) or _is_heading(sentence)


def _is_heading(sentence: Sentence) -> bool:
    """Return whether a sentence is a short line without punctuation above a whole one, as plain text has headings."""
    text, sentences = sentence.text, sentence.message.sentences
    if sentence is sentences[-1] or len(text) > _MAX_HEADING_CHARACTERS or not text[-1].isalpha() or ":" in text:
        return False
    source, following = sentence.message.text, sentences[sentence.number + 1]
    is_own_line = not sentence.number and "\n" in source[sentence.end : following.start]
    return is_own_line and sentence.is_prose and not _ITEM.match(text) and following.text.endswith((".", "。"))


def find_announced(corpus: Corpus, sentence: Sentence) -> list[Sentence]:
    """Return what a lead-in announces, up to the next question or the end of the section. It may be the next one."""
    if not is_lead_in(sentence):
        return []
    following = sentence.message.sentences[sentence.number + 1 :]
    if not following and (section := corpus.find_neighbour(sentence.message, is_next=True)):
        following = section.sentences
    return [*following[:1], *takewhile(lambda each: not each.is_question, following[1:])]


def find_answer_start(corpus: Corpus, sentence: Sentence) -> list[Sentence]:
    """Return the first sentence after a lead-in, and the second too if the first is as short as "Yes."."""
    announced = find_announced(corpus, sentence)
    return announced[: 2 if announced and len(announced[0].terms) < 2 else 1]


def find_wrapped(sentence: Sentence) -> list[Sentence]:
    """Return the other lines of a sentence that was wrapped before a capital letter, a number or code."""
    sentences, parts = sentence.message.sentences, []
    for pairs in (pairwise(sentences[sentence.number :]), pairwise(sentences[sentence.number :: -1])):
        parts += [other for _, other in takewhile(lambda pair: _is_wrapped(*pair), islice(pairs, _MAX_WRAPS))]
    return parts


def _is_wrapped(one: Sentence, other: Sentence) -> bool:
    first, second = sorted((one, other), key=lambda each: each.number)
    text = first.message.text
    line = text[text.rfind("\n", 0, first.end) + 1 : first.end]
    is_next_line = text.count("\n", first.end, second.start) == 1 and not _ITEM.match(second.text)
    is_open = first.text[-1].isalnum() or first.text[-1] in ",`"
    return is_next_line and is_open and len(line) >= _MIN_WRAPPED_LINE and first.is_prose


def is_link_list(sentence: Sentence) -> bool:
    """Return whether a sentence is one of several lines that are only links, as under "See also"."""
    if not _LINK_LINE.fullmatch(sentence.text):
        return False
    around = sentence.message.sentences[max(0, sentence.number - 1) : sentence.number + 2]
    return sum(bool(_LINK_LINE.fullmatch(each.text)) for each in around) > 1
