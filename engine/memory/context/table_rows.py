"""Read the sentences of a table as rows. A row is quoted whole, and means nothing without the header."""

from itertools import takewhile

from engine.memory.context.messages import Sentence

_MAX_ROW_CHARACTERS = 500
"""Of a longer row, a sentence needs only the first one, which names what the row is about."""


def find_row(sentence: Sentence) -> list[Sentence]:
    """Return the sentences of the row in which a sentence stands; none outside of a table."""
    text = sentence.message.text
    start = text.rfind("\n", 0, sentence.start) + 1
    if "|" not in text or not text[start : sentence.end].lstrip().startswith("|"):
        return []

    end = text.find("\n", sentence.start)
    following = sentence.message.sentences[sentence.message.find_sentence(start) :]
    return list(takewhile(lambda each: end < 0 or each.start < end, following))


def find_header(sentence: Sentence) -> list[Sentence]:
    """Return the first row of the table in which a sentence stands; none outside of a table."""
    if not find_row(sentence):
        return []

    section = sentence.message
    start = section.text.rfind("\n", 0, sentence.start) + 1
    for line in reversed(section.text[:start].splitlines(keepends=True)):
        if not line.lstrip().startswith("|"):
            break
        start -= len(line)
    return find_row(section.sentences[section.find_sentence(start)])


def complete_row(sentence: Sentence) -> list[Sentence]:
    """Return what a sentence of a table needs of it: the header, and its row."""
    row = find_row(sentence)
    is_long = sum(len(each.visible_text) for each in row) > _MAX_ROW_CHARACTERS
    return [*find_header(sentence), *(row[:1] if is_long else row)]


def ends_row(sentence: Sentence) -> bool:
    """Return whether a sentence is the last of a row with values: not of the header, or of the rule below that."""
    row = find_row(sentence)
    return row[-1:] == [sentence] and any(each.terms for each in row) and row != find_header(sentence)
