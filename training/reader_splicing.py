"""Mix sentences of the corpus into other messages, so that the reader learns to keep neighbours apart.

Without this, a label spreads to the sentences around its own, and a true remark beside a request is taken for a part of
that. Lists get more items too: those of the corpus are short, and a long one would always count as a paste.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from random import Random

from engine.text.annotation import Attribution, Duration, MarkedSpan, SpanKind
from engine.text.english.grammar import FIRST_PERSON
from engine.text.labels.labels import Act
from training.labelled_sentences import QUOTED, LabelledSentence

_REMARK_SHARE, _LONG_LIST_SHARE = 0.15, 0.3
_MAX_ADDED_ITEMS, _MIN_REMARK_WORDS = 30, 4
_UNASSERTED = (QUOTED, Attribution.MATERIAL, Attribution.FICTION)


def splice(
    work: Sequence[LabelledSentence], older: Sequence[LabelledSentence], random: Random
) -> Iterator[LabelledSentence]:
    """Yield the sentences of `work`, with others at the start or at the end of some messages."""
    rules = [each for each in (*work, *older) if each.speaker == "U" and _is_rule(each)]
    remarks = [each for each in work if _is_remark(each) and not each.labels.isdisjoint((Act.HEALTH, Act.ABOUT))]
    errands = [each for each in work if _is_remark(each) and each.spans]
    pools = rules, rules, remarks, remarks, errands
    items = [each for each in work if each.mark == "/" and Act.TO_DO in each.labels]
    chores = [chore for each in work if Act.TO_DO in each.labels for chore in _list_chores(each)]
    for _, group in groupby(work, key=lambda each: each.conversation):
        conversation = list(group)
        is_play = any(
            not each.context_labels.isdisjoint((Duration.ROLE_PLAY, Attribution.FICTION)) for each in conversation
        )
        for message in _split_messages(conversation):
            first, last = message[0], message[-1]
            if last.mark == "/" and Act.TO_DO in last.labels and random.random() < _LONG_LIST_SHARE:
                added = random.choices(items, k=random.randint(1, _MAX_ADDED_ITEMS))
                message.extend(replace(each, conversation=last.conversation) for each in added)
            elif _ends_with_list(last) and random.random() < _LONG_LIST_SHARE:
                message[-1] = _extend_list(last, random.choices(chores, k=random.randint(1, 2 * _MAX_ADDED_ITEMS)))
            elif first.speaker == "U" and not is_play and _is_asserted(first) and random.random() < _REMARK_SHARE:
                remark = replace(random.choice(random.choice(pools)), conversation=first.conversation)
                is_open = all(map(_is_asserted, message)) and Act.ANNOUNCEMENT not in last.labels
                mark = random.choice("++/")
                if is_open and random.random() < 2 / 3:
                    message.append(replace(remark, mark=mark))
                else:
                    message[:1] = replace(remark, mark="U"), replace(first, mark=mark)
            yield from message


def _split_messages(sentences: Sequence[LabelledSentence]) -> list[list[LabelledSentence]]:
    messages: list[list[LabelledSentence]] = []
    for each in sentences:
        if each.mark == each.speaker or not messages:
            messages.append([])
        messages[-1].append(each)
    return messages


def _list_chores(sentence: LabelledSentence) -> list[str]:
    return [sentence.text[each.start : each.end] for each in sentence.spans if each.kind is SpanKind.ADD]


def _ends_with_list(sentence: LabelledSentence) -> bool:
    is_list = [each.kind for each in sentence.spans[-2:]] == [SpanKind.ADD] * 2
    return is_list and sentence.spans[-1].end >= len(sentence.text) - 1


def _extend_list(sentence: LabelledSentence, chores: Sequence[str]) -> LabelledSentence:
    text, spans = sentence.text[: sentence.spans[-1].end], list(sentence.spans)
    for chore in chores:
        text += f", {chore}"
        spans.append(MarkedSpan(SpanKind.ADD, len(text) - len(chore), len(text)))
    return replace(sentence, text=text, spans=tuple(spans))


def _is_asserted(sentence: LabelledSentence) -> bool:
    return sentence.context_labels.isdisjoint(_UNASSERTED)


def _is_rule(sentence: LabelledSentence) -> bool:
    return Duration.LASTING in sentence.context_labels and sentence.labels.isdisjoint(
        (Act.HEALTH, Act.ABOUT, Act.TASTE)
    )


def _is_remark(sentence: LabelledSentence) -> bool:
    """Return whether a sentence tells of its writer, and can be understood in any conversation."""
    is_whole = (
        len(sentence.text.split()) >= _MIN_REMARK_WORDS and FIRST_PERSON.search(sentence.text.lower()) is not None
    )
    return is_whole and Attribution.SELF in sentence.context_labels
