"""Turn a message and its surroundings into the token sequences that the reader takes. Training uses the same ones.

    [CLS] how the conversation began | the end of the turn before | sentence sentence …

Each token has the number of its `Segment`. A long message needs several windows, each with the message's start and end,
since these usually say what the rest is.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum

from engine.text.annotation.annotation import Duration
from engine.text.passages import Span

WINDOW_TOKENS = 128
"""Tokens of the sentences that one window labels."""
_SENTENCE_TOKENS = 256
_OPENING_TOKENS, _PREVIOUS_TOKENS, _EDGE_TOKENS = 20, 20, 16
_CONTEXT_CHARACTERS = 240
"""Characters of another message that are tokenized: enough for these tokens."""
_WORD = re.compile(r"\w+(?:(?:['’-]|(?<=\d)[.,:/](?=\d))\w+)*|[^\w\s]")
_START, _SENTENCE_MARK, _LINE_MARK = 101, 102, 1086
"""MiniLM's tokens [CLS], [SEP] and ¶. Its tokenizer drops line breaks, which tell a list or a paste from a remark."""


class Segment(IntEnum):
    MESSAGE, OPENING, ASSISTANT_TURN, PERSON_TURN, EDGE, MESSAGE_IN_ROLE_PLAY = range(6)


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What came before a message: the first message of a person in its conversation, the turn just before it, and
    whether a role play goes on or has ended. `author` is the name of the message's writer, if it has one."""

    opening: str = ""
    previous: str = ""
    is_previous_by_person: bool = False
    role_play: Duration | None = None
    author: str = ""


@dataclass(frozen=True, slots=True)
class Window:
    """Tokens with their segments. `sentences` has the tokens of each sentence to label, as start and end. `words` has
    for each of these sentences the first token of each word, with the word's characters from the sentence's start."""

    tokens: Sequence[int]
    segments: Sequence[int]
    sentences: Sequence[Span]
    words: Sequence[Mapping[int, Span]]


@dataclass(frozen=True, slots=True)
class _Sentence:
    tokens: Sequence[int]
    words: Mapping[int, Span]


def split_windows(
    text: str, spans: Sequence[Span], surroundings: Surroundings, tokenize: Callable[[str], list[int]],
    window_tokens: int = WINDOW_TOKENS,
) -> Iterator[Window]:  # fmt: skip
    """Yield windows that label each of these sentences once, in order. `tokenize` returns the tokens of a text between
    its marks of start and end."""
    sentences, previous_end = [], 0
    if surroundings.author:  # The model doesn't know the name, and would take "[Ann]: …" for a pasted transcript.
        label = rf"\A\W{{0,3}}{re.escape(surroundings.author)}\W{{0,3}}:"
        text = re.sub(label, lambda match: " " * len(match[0]), text, flags=re.IGNORECASE)
    for start, end in spans:
        mark = _LINE_MARK if "\n" in text[previous_end:start] else _SENTENCE_MARK
        sentences.append(_tokenize_sentence(text[start:end], mark, tokenize))
        previous_end = end
    own = Segment.MESSAGE_IN_ROLE_PLAY if surroundings.role_play is Duration.ROLE_PLAY else Segment.MESSAGE
    turn = Segment.PERSON_TURN if surroundings.is_previous_by_person else Segment.ASSISTANT_TURN
    # After a role play, the opening would only suggest that it goes on.
    opening = "" if surroundings.role_play is Duration.ROLE_PLAY_END else surroundings.opening
    context = [
        ([_START], own),
        (tokenize(opening[:_CONTEXT_CHARACTERS])[1:-1][:_OPENING_TOKENS], Segment.OPENING),
        (tokenize(surroundings.previous[-_CONTEXT_CHARACTERS:])[1:-1][-_PREVIOUS_TOKENS:], turn),
    ]
    whole, done = [token for sentence in sentences for token in sentence.tokens], 0
    for group in _group(sentences, window_tokens):
        end = done + sum(len(each.tokens) for each in group)
        before = whole[: min(done, _EDGE_TOKENS)] + whole[max(_EDGE_TOKENS, done - _EDGE_TOKENS) : done]
        after = whole[max(end, len(whole) - _EDGE_TOKENS) :]
        parts = [*context, (before, Segment.EDGE), (whole[done:end], own), (after, Segment.EDGE)]
        position, places, words = sum(len(tokens) for tokens, _ in parts[:-2]), [], []
        for sentence in group:
            places.append((position, position + len(sentence.tokens)))
            words.append({position + token: span for token, span in sentence.words.items()})
            position += len(sentence.tokens)
        yield Window(
            [token for tokens, _ in parts for token in tokens],
            [segment for tokens, segment in parts for _ in tokens],
            places,
            words,
        )
        done = end


def _tokenize_sentence(text: str, mark: int, tokenize: Callable[[str], list[int]]) -> _Sentence:
    tokens, words = [mark], {}
    for word in _WORD.finditer(text):
        if len(tokens) > _SENTENCE_TOKENS:
            break
        if pieces := tokenize(word[0])[1:-1]:
            words[len(tokens)] = word.span()
            tokens += pieces
    return _Sentence(tokens[: _SENTENCE_TOKENS + 1], words)


def _group(sentences: Sequence[_Sentence], max_tokens: int) -> Iterator[list[_Sentence]]:
    group: list[_Sentence] = []
    for sentence in sentences:
        if group and sum(len(each.tokens) for each in (*group, sentence)) > max_tokens:
            yield group
            group = []
        group.append(sentence)
    if group:
        yield group
