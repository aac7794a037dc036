"""The metadata that an event takes from its stream, and a memory from its event."""

import orjson

from memql.types.values import Value, to_json


def inherit_metadata(metadata: Value, max_bytes: int) -> dict[str, Value]:
    """Return the entries of `metadata` that are passed on: the shortest ones, up to `max_bytes` of JSON in all. Scopes
    such as a project are short, and a long value would be stored again with every event."""
    if not isinstance(metadata, dict):
        return {}
    sizes = {name: len(orjson.dumps([name, to_json(value)])) for name, value in metadata.items()}
    inherited: set[str] = set()
    for name in sorted(sizes, key=lambda name: (sizes[name], name)):
        max_bytes -= sizes[name]
        if max_bytes < 0:
            break
        inherited.add(name)
    return {name: value for name, value in metadata.items() if name in inherited}
