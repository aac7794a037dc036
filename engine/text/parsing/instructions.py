"""Read standing instructions: "Always answer in British English", "From now on, never suggest meat"."""

from dataclasses import replace

from engine.text.english import read_words
from engine.text.english.instructions import CALL_ME, OPENING, REPLACED
from engine.text.entity_patterns import can_be_name
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.vocabulary import INSTRUCTIONS
from engine.text.parse_tree import Sentence, join_tokens
from engine.text.parsing.clause_facts import describe_subject
from engine.text.parsing.vocabulary import INSTRUCTION_VERBS
from engine.text.parsing.wording import Wording
from memql.catalog.predicates import PREDICATES

_VERBS = INSTRUCTIONS | INSTRUCTION_VERBS | {"keep"}
_VAGUE_OBJECTS = read_words("words.instructions.vague_objects")
_MAX_WORDS = 40


def read_instruction(sentence: Sentence, speaker: str, wording: Wording) -> Fact | None:
    """Return the instruction that a sentence gives for all that follows, if it gives one."""
    tokens = [*sentence.tokens]
    author, text = Mention(speaker, sentence.start, sentence.start, "person"), join_tokens(tokens)
    if (
        (called := CALL_ME.match(text))
        and called["name"].istitle()
        and can_be_name(called["name"])
        and not wording.times
        and not any(each.pos in ("ADV", "ADP") and each.text == called["name"] for each in tokens)
    ):
        name = Mention(called["name"], sentence.start, sentence.end)
        return Fact(
            author, PREDICATES["named"], name, text=f"{describe_subject(author)} wants to be called {name.text}"
        )
    opening = OPENING.match(text.lower())
    if (
        opening is None
        or all(opening[name] is None for name in ("lasting", "always", "never", "style"))
        or tokens[-1].text == "?"
    ):
        return None
    steps = [token for token in tokens if len(join_tokens(tokens[: token.index + 1])) > opening.end()][: _MAX_WORDS + 1]
    reasons = (n for n, token in enumerate(steps[:-1]) if token.text in ",;-" and steps[n + 1].lower in ("i", "it"))
    steps = steps[: next(reasons, None)]
    while steps and (steps[-1].text in ".,!" or steps[-1].lower == "instead"):
        steps.pop()
    if not 1 < len(steps) <= _MAX_WORDS or steps[0].lower not in _VERBS:
        return None
    is_manner = steps[1].lower in ("in", "on", "your") and steps[0].lower in INSTRUCTION_VERBS | {"reply", "write"}
    is_manner |= opening["style"] is not None
    if steps[1].lower in _VAGUE_OBJECTS and not is_manner:
        return None
    wording = replace(wording, keeps_demonstratives=True)
    words, is_negated = wording.write(steps, subject=speaker), bool(opening["never"] or opening["not"])
    text = f"{describe_subject(author)}'s standing instruction: {'never' if is_negated else 'always'} {words}"
    value = Mention(words, steps[0].start, steps[-1].end)
    replaced = None if is_negated else REPLACED.fullmatch(words)
    ends = (f"rule {replaced['verb']} {replaced['old']}",) if replaced else ()
    return Fact(author, PREDICATES["rule"], value, is_negated=is_negated, text=text, ends=ends)
