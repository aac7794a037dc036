"""Find what got a call with named arguments past its error: other values, or one call of another tool before it."""

import re
from collections.abc import Sequence

from engine.memory.lessons.attempts import AFTER, Attempt, Fix
from memql.text.call_outcomes import is_absence

_MAX_CHANGES = 3
_MAX_VALUE_CHARACTERS = 60
_SIZE = re.compile(r"\d{1,4}")
"""Such as the size of a page, which a tool may limit."""


def find_argument_fix(failure: Attempt, later: Sequence[Attempt]) -> Fix | None:
    """Return the fix if the next call of the same tool has the same target, and succeeds."""
    index = next((index for index, each in enumerate(later) if each.tool == failure.tool), None)
    if index is None or not (retry := later[index]).has_succeeded:
        return None

    # A tool that only reads counts if the error asks for it.
    steps = [each for each in later[:index] if each.has_succeeded]
    steps = [each for each in steps if not each.is_read_only or each.tool in str(failure.error)]
    if retry.fields != failure.fields:
        if steps:
            return None
        if _list_switched_off(failure, retry):
            return _find_preview(failure, retry, later[index + 1 :])
        return _find_change(failure, retry)
    if len({each.tool for each in steps}) != 1 or steps[-1].command is not None:
        return None

    step = steps[-1]
    outcome = f"the same call worked after a call of `{step.tool}`"
    return Fix(f"`{failure.tool}`", outcome, AFTER + step.tool, "", (step, retry))


def uses_form(attempt: Attempt, form: str) -> bool:
    """Return whether a call has the fix with this form."""
    if form.startswith(AFTER):
        return attempt.tool == form.removeprefix(AFTER)
    names = [line.partition("=")[0] for line in form.split("\n")]
    return _read_form(attempt, names) == form


def _list_switched_off(failure: Attempt, retry: Attempt) -> list[str]:
    """Return the switches that a retry has turned off, if the failed call may have been the confirmation of a deed."""
    switches = (name for name, value in failure.fields.items() if value == "true" and not failure.is_read_only)
    return [name for name in switches if retry.fields.get(name) != "true"]


def _find_preview(failure: Attempt, preview: Attempt, later: Sequence[Attempt]) -> Fix | None:
    """A call without `confirm=true` may succeed because it does nothing. It only counts as a step before the same."""
    retry = next((each for each in later if each.tool == failure.tool), None)
    if retry is None or not retry.has_succeeded or retry.fields != failure.fields:
        return None

    names = _list_switched_off(failure, preview)
    switches = ", ".join(f"{name}=true" for name in names)
    outcome = f"the same call worked after one without `{switches}`"
    return Fix(f"`{failure.tool}({switches})`", outcome, _read_form(preview, names), "", (preview, retry))


def _find_change(failure: Attempt, retry: Attempt) -> Fix | None:
    before = failure.fields
    after = retry.fields
    names = sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))
    values = [fields.get(name, "") for name in names for fields in (before, after)]
    if len(names) > _MAX_CHANGES or any(len(value) > _MAX_VALUE_CHARACTERS or "\n" in value for value in values):
        return None

    replaced = [(before[name], after[name]) for name in names if name in before and name in after]
    others = [(old, new) for old, new in replaced if not _is_respelled(old, new)]
    is_named = all(name.rpartition(".")[2].lower() in str(failure.error).lower() for name in names)
    is_size = failure.is_read_only and is_named and all(_SIZE.fullmatch(value) for value in values)
    # Another ID, day or amount is another case, and so is another name for one that wasn't found.
    if not is_size and any(re.search(r"\d", old) and re.search(r"\d", new) for old, new in others):
        return None
    if others and (is_absence(str(failure.error)) or (len(others) == len(before) and not is_named)):
        return None

    failed = ", ".join(f"{name}={before[name]}" for name in names if name in before)
    changes = (f"with `{name}={after[name]}`" if name in after else f"without `{name}`" for name in names)
    new_names = [name for name in names if name in after and not _is_respelled(before.get(name, ""), after[name])]
    novelty = "" if is_size else " ".join(after[name] for name in new_names)
    return Fix(
        f"`{failure.tool}({failed})`" if failed else f"`{failure.tool}`",
        f"it worked {' and '.join(changes)}",
        _read_form(retry, names),
        novelty,
        (retry,),
    )


def _is_respelled(old: str, new: str) -> bool:
    """Return whether two values have the same parts, such as `03/12/2026` and `2026-03-12`, or `W17` and `#W17`."""
    old_parts, new_parts = (
        {part.lstrip("0") for part in re.findall(r"\d+|[^\W\d_]+", value.lower())} for value in (old, new)
    )
    return bool(old_parts and new_parts) and (old_parts <= new_parts or new_parts <= old_parts)


def _read_form(attempt: Attempt, names: Sequence[str]) -> str:
    """Of numbers, only the format counts."""
    return "\n".join(f"{name}={re.sub('[0-9]', '0', attempt.fields.get(name, ''))}" for name in names)
