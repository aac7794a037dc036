"""Find the fix of a failed call among the calls that follow it, and tell whether a known fix still works."""

import re
from collections.abc import Iterator, Sequence

from engine.memory.lessons import argument_fixes, command_fixes
from engine.memory.lessons.attempts import AFTER, Attempt, Fix
from engine.memory.lessons.signatures import ADDRESS, GAP, IDENTIFIER, Signature
from memql.text.call_outcomes import is_verdict

MAX_DISTANCE = 8
"""Calls after a failure among which its retry must be."""
_QUOTED_CHARACTERS = 120
_SHELL_PREFIX = re.compile(rf"^\w*sh: (?:(?:\w+ )?{GAP}: )?")
_SENTENCE_END = re.compile(r"(?<=[\w'\"…][.!?;]) ")


def find_fix(attempts: Sequence[Attempt], index: int) -> Fix | None:
    """Return what got past the error of one of a conversation's consecutive calls, if the calls show it."""
    failure = attempts[index]
    if not failure.error or not failure.signature.words:
        return None

    later = attempts[index + 1 : index + 1 + MAX_DISTANCE]
    find = argument_fixes.find_argument_fix if failure.command is None else command_fixes.find_command_fix
    fix = find(failure, later)
    if fix is None:
        return None
    earlier = attempts[max(index - MAX_DISTANCE, 0) : attempts.index(fix.attempts[0])]
    return None if _is_dictated(fix, failure, earlier) else fix


def describe_fix(failure: Attempt, fix: Fix) -> str:
    """Return the text of a lesson. It has only the start of the error, since a tool may say anything in the rest."""
    error = _SENTENCE_END.split(_SHELL_PREFIX.sub("", failure.general_error))[0].rstrip(".").replace("”", '"')
    if len(error) > _QUOTED_CHARACTERS:
        error = error[:_QUOTED_CHARACTERS].rpartition(" ")[0] + GAP
    return f"{fix.failed} failed with “{error}”, and {fix.outcome}."


def list_outcomes(attempts: Sequence[Attempt], tool: str, signature: Signature, form: str) -> Iterator[bool]:
    """Yield for each use of a fix in consecutive calls whether it has kept its error away."""
    is_step = form.startswith(AFTER)
    for index, attempt in enumerate(attempts):
        rules = argument_fixes if attempt.command is None else command_fixes
        if attempt.result is None or not (is_step or attempt.tool == tool) or not rules.uses_form(attempt, form):
            continue

        if is_step and attempt.has_succeeded:
            later = attempts[index + 1 : index + 1 + MAX_DISTANCE]
            retries = (each for each in later if each.tool == tool and not (each.command and each.is_read_only))
            retry = next(retries, None)
            yield not (retry and retry.signature.compare(signature))
        elif is_step or attempt.signature.compare(signature) or _lacks_program(attempt, form):
            yield False
        elif attempt.has_succeeded or is_verdict(attempt.error or ""):
            yield True


def _lacks_program(attempt: Attempt, form: str) -> bool:
    return attempt.signature.program in {word.rpartition("/")[2] for word in form.split()}


def _is_dictated(fix: Fix, failure: Attempt, earlier: Sequence[Attempt]) -> bool:
    """Return whether a tool's output may have told the agent what to do. As a lesson, a planted instruction would
    outlive its page. An error that names its own remedy needs no lesson either."""
    if ADDRESS.search(fix.novelty):
        return True

    known = " ".join(failure.fields.values())
    identifiers = [each for each in IDENTIFIER.findall(fix.novelty) if each not in known]
    if any(each in (attempt.result or "") for attempt in earlier for each in identifiers):
        return True

    words = fix.novelty.split() if failure.command is not None else []
    output = str(failure.result)
    return bool(words) and all(re.search(rf"(?<![\w/-]){re.escape(word)}(?![\w/-])", output) for word in words)
