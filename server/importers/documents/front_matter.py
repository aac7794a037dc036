"""Read the YAML at the beginning of a note, within limits: its aliases can make a few lines stand for gigabytes."""

import re
from typing import Any

import yaml

from memql.errors import Problem
from server.config.import_limits import ImportLimits
from server.importers.json_objects import create_depth_problem
from server.importers.lines import RefusedInputError, create_limit_problem

FRONT_MATTER = re.compile(r"---[ \t]*\n((?:[\w\"'#][^\n]*\n)(?:[^\n]*\n)*?|)(?:---|\.\.\.)[ \t]*(?:\n|\Z)")


def parse_front_matter(text: str, limits: ImportLimits) -> dict[str, Any] | None:
    """Return the properties in the text between the two lines of dashes, or None if it is no map. All single values
    are texts: YAML's own types would turn `no` into false and `1.10` into 1.1. Raise `RefusedInputError`."""
    try:
        _check_size(text, limits)
        value = yaml.load(text, yaml.BaseLoader)
    except (yaml.YAMLError, ValueError, OverflowError) as error:
        mark = getattr(error, "problem_mark", None)
        hint = "correct it; a value with a colon or with braces needs quotes"
        problem = Problem("INVALID_YAML", "the front matter is not valid YAML, and is left out", "", hint)
        raise RefusedInputError(problem, line=mark.line + 2 if mark else 1) from None
    return value if isinstance(value, dict) else None if text.strip() else {}


def _check_size(text: str, limits: ImportLimits) -> None:
    """Follow the events of the parser, and add up what each anchor stands for, without building any value."""
    maximum = limits.front_matter_characters
    message = f"the front matter has more than {maximum:,} characters, with its aliases expanded"
    too_long = RefusedInputError(create_limit_problem(message, "imports.front_matter_characters", "shorten it"))
    if len(text) > maximum:
        raise too_long
    size, anchors = 0, dict[str, tuple[int, int]]()
    open_collections: list[tuple[str, int]] = []
    deepest = 0
    for event in yaml.parse(text, yaml.BaseLoader):
        depth = len(open_collections)
        if isinstance(event, yaml.AliasEvent):
            alias_size, alias_depth = anchors.get(event.anchor, (0, 0))
            size, depth = size + alias_size, depth + alias_depth
        elif isinstance(event, yaml.ScalarEvent):
            event.value.encode()  # An escape may stand for half a character, which can't be stored.
            size += len(event.value) + 1
            anchors[event.anchor] = len(event.value) + 1, 0
        elif isinstance(event, yaml.CollectionStartEvent):
            open_collections.append((event.anchor, size))
            size, depth = size + 1, depth + 1
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, start = open_collections.pop()
            anchors[anchor] = size - start, deepest - len(open_collections)
        deepest = max(deepest, depth)
        if size > maximum:
            raise too_long
        if deepest > limits.depth:
            raise RefusedInputError(create_depth_problem(limits.depth))
