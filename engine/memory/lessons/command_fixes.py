"""Find what got a shell command past its error: another program, other options, or one short command before it."""

import re
from collections.abc import Sequence

from engine.memory.lessons.attempts import AFTER, Attempt, Fix
from engine.memory.lessons.signatures import list_quoted_names
from memql.text.call_outcomes import find_unavailable_program, is_verdict
from memql.text.shell_commands import changes_files, find_goal, is_edit, is_inspection, is_retry

_MAX_COMMAND_CHARACTERS = 200
_MIN_STEM_CHARACTERS = 4
_FILE = re.compile(r"[^-=][^=]*(?:/[^=]*|\.[a-z]{1,4}(?:::.*)?)")


def find_command_fix(failure: Attempt, later: Sequence[Attempt]) -> Fix | None:
    """Return the fix if one of the calls after a failed command tries the same again, and gets past its error."""
    goal = _find_failed_step(failure)
    # Failing tests are the work itself, and no obstacle to it.
    if goal is None or is_verdict(failure.error or ""):
        return None

    for index, retry in enumerate(later):
        step = _find_retry(failure, goal, retry) if retry.tool == failure.tool else None
        if step is None or retry.result is None:
            continue
        if _repeats_error(failure, retry):
            return None  # If that one is mended, it gets the lesson.
        # A pipe hides this failure from the exit code.
        if any(map(find_unavailable_program, retry.result.splitlines())):
            continue

        between = [each for each in later[:index] if not each.is_read_only and each.error is None]
        # No option brings a missing program.
        if step == goal or (failure.signature.program and _read_start(step) == _read_start(goal)):
            return _find_preparation(failure, goal, between, retry, step)
        return _find_change(failure, goal, between, retry, step)
    return None


def uses_form(attempt: Attempt, form: str) -> bool:
    """Return whether a command has the fix with this form."""
    read = _read_preparation_form if form.startswith(AFTER) else _read_form
    return any(f"{read(step)} ".startswith(f"{form} ") for step in attempt.steps)


def _find_failed_step(failure: Attempt) -> str | None:
    steps = [step for step in failure.steps if find_goal(step) and not changes_files(step)]
    if program := failure.signature.program:
        steps = [step for step in steps if program in step]
    return steps[-1] if steps and len(steps[-1]) <= _MAX_COMMAND_CHARACTERS else None


def _find_retry(failure: Attempt, goal: str, attempt: Attempt) -> str | None:
    """Return the step of a later command that has the goal of the failed one."""
    for step in reversed(attempt.steps):
        if changes_files(step) or not find_goal(step) or len(step) > _MAX_COMMAND_CHARACTERS:
            continue
        if is_retry(step, goal) or step.startswith(f"{goal} -"):
            return step
        # An interpreter accepts a file of tests in silence, without running any.
        if failure.signature.program and (attempt.result or "").strip() and _replaces_program(step, goal):
            return step
    return None


def _replaces_program(step: str, goal: str) -> bool:
    """Return whether a step gives the work of a missing program to another."""
    program, *operands = find_goal(goal)
    words = find_goal(step)
    if program in words[1:] or words[0] == "git":  # It installs the program, or commits the files.
        return False

    targets = {word.partition("::")[0] for word in operands if not word.startswith("-")}
    if targets:
        return not targets.isdisjoint(word.partition("::")[0] for word in words[1:])
    # Without operands, only the names tell that `make test` stands for `pytest`.
    names = (word.rpartition("/")[2] for word in words)
    return any(len(name) >= _MIN_STEM_CHARACTERS and name in program for name in names)


def _repeats_error(failure: Attempt, retry: Attempt) -> bool:
    """The exit code of `make | tail` hides a failure, and its output doesn't."""
    return bool(retry.signature.compare(failure.signature)) or str(failure.error) in str(retry.result)


def _find_change(failure: Attempt, goal: str, between: Sequence[Attempt], retry: Attempt, step: str) -> Fix | None:
    is_missing = failure.signature.program is not None
    preparations = [each for attempt in (*between, retry) for each in _list_preparations(attempt, failure, step)]
    if is_missing:  # No edit brings a program, but an installation does.
        preparations = [each for each in preparations if str(failure.signature.program) in each.split()]
    elif any(each.command is None for each in between):
        return None
    if preparations:
        return _find_preparation(failure, goal, between, retry, step) if is_missing else None
    if not _has_run(retry) or _read_form(step) == _read_form(goal):
        return None

    novelty = " ".join(word for word in step.split() if word not in goal.split())
    form = _read_start(step) if is_missing else _read_form(step)
    outcome = f"`{step}` {'worked' if _has_worked(retry, step) else 'ran'} instead"
    return Fix(f"`{goal}`", outcome, form, novelty, (retry,))


def _find_preparation(failure: Attempt, goal: str, between: Sequence[Attempt], retry: Attempt, step: str) -> Fix | None:
    """Return the one command after which the same step got further. Among several, or beside edits, only one that
    names what the error names can be told to be the cause."""
    steps = {attempt: _list_preparations(attempt, failure, step) for attempt in (*between, retry)}
    steps = {attempt: own for attempt, own in steps.items() if own or attempt.command is None}
    has_edit = any(attempt.command is None or any(map(is_edit, own)) for attempt, own in steps.items())
    if len(steps) > 1 or has_edit or not _has_run(retry):
        names = [*list_quoted_names(failure.error or ""), *filter(None, [failure.signature.program])]
        steps = {attempt: [each for each in own if _prepares(each, names)] for attempt, own in steps.items()}
        steps = {attempt: own for attempt, own in steps.items() if own}
    if len(steps) != 1:
        return None

    ((source, own),) = steps.items()
    command = " && ".join(own)
    if len(command) > _MAX_COMMAND_CHARACTERS:
        return None
    outcome = f"it {'worked' if _has_worked(retry, step) else 'got past that error'} after `{command}`"
    return Fix(f"`{goal}`", outcome, _read_preparation_form(own[0]), command, tuple(dict.fromkeys((source, retry))))


def _has_run(retry: Attempt) -> bool:
    """Any other error may have come even earlier than the first."""
    return retry.has_succeeded or is_verdict(retry.error or "")


def _has_worked(retry: Attempt, step: str) -> bool:
    """The exit code is that of the last step."""
    return retry.has_succeeded and retry.steps[-1] == step


def _list_preparations(attempt: Attempt, failure: Attempt, retried: str) -> list[str]:
    """Return the steps that may have changed something before a step was tried again."""
    steps = attempt.steps
    if retried in steps:  # A change of the folder lasts only within one command line, in most tools.
        return [step for step in steps[: steps.index(retried)] if _is_new(step, failure)]
    return [step for step in steps if not is_inspection(step)]


def _is_new(step: str, failure: Attempt) -> bool:
    return is_edit(step) or (step not in failure.steps and (step.startswith("cd ") or not is_inspection(step)))


def _prepares(step: str, names: Sequence[str]) -> bool:
    operands = {part for word in step.split()[1:] for part in re.split(r"[/=.]", word)}
    return not is_edit(step) and not operands.isdisjoint(names)


def _read_form(step: str) -> str:
    """Return a step without the files that it works on."""
    program = (find_goal(step) or step.split())[0]
    words = (word for word in step.split() if word == program or not _FILE.fullmatch(word))
    return " ".join(word.removeprefix("./") for word in words)


def _read_start(step: str) -> str:
    """Return a step's form up to its first option, such as `python -m pytest`."""
    return re.split(r" -(?!m )", _read_form(step))[0]


def _read_preparation_form(step: str) -> str:
    return AFTER + " ".join(word for word in step.split() if not word.startswith("-"))
