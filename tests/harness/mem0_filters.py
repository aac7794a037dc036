"""Random metadata and filters for mem0's routes, and what a filter means, in plain Python.

`matches(filters, memory)` takes a memory as the routes return it. No filter names a user.
"""

import operator

from hypothesis import strategies as st

KEYS = ("tags", "size", "topic")
AGENTS = ("a", "b")
_ORDERS = {"gt": operator.gt, "gte": operator.ge, "lt": operator.lt, "lte": operator.le}

_texts = st.sampled_from(["keep", "Keep", "keeper", "draft"])
_ordered = _texts | st.sampled_from([1, 2, 2.5])
_scalars = _ordered | st.booleans()
_lists = st.lists(_scalars, max_size=3)
METADATA = st.fixed_dictionaries({}, optional=dict.fromkeys(KEYS, st.one_of(_lists, _scalars, st.none())))


def _entry(names, values):
    return st.tuples(st.sampled_from(names), values).map(lambda pair: dict([pair]))


def _merged(entries):
    return st.lists(entries, min_size=1, max_size=2).map(lambda parts: parts[0] | parts[-1])


def _equalities(values):
    return _entry(["eq", "ne"], values) | _entry(["in", "nin"], st.lists(values, max_size=3))


def _conditions(values, *operators):
    return st.one_of(_merged(st.one_of(_equalities(values), *operators)), values, st.sampled_from(["*", None]))


_on_key = _entry(
    KEYS,
    _conditions(
        _scalars, _entry(list(_ORDERS), _ordered), _entry(["contains", "icontains"], _texts), _entry(["eq"], _lists)
    ),
)
_leaves = st.one_of(
    _on_key,
    _entry(KEYS, _equalities(_texts) | _lists),
    _entry(["metadata"], _on_key),
    _entry(["agent_id"], _conditions(st.sampled_from(AGENTS))),
    _entry(["role"], _conditions(st.sampled_from(["user", "assistant"]))),
    _entry(["keywords", "text"], _entry(["contains", "icontains"], st.sampled_from(["kiln", "Kiln", "my"]))),
)


def _nest(filters):
    return filters | _entry(["AND", "OR", "NOT"], st.lists(filters, max_size=3))


FILTERS = _merged(_nest(_nest(_leaves)))


def matches(filters, memory):
    """Return whether a memory meets all conditions of a filter."""
    return all(_matches_entry(name, condition, memory) for name, condition in filters.items())


def _matches_entry(name, condition, memory):
    if name in ("AND", "OR", "NOT"):
        results = [matches(each, memory) for each in condition]
        return {"AND": all(results), "OR": any(results), "NOT": not any(results)}[name]
    if name == "metadata":
        return matches(condition, memory)
    value = {**memory, "keywords": memory["memory"], "text": memory["memory"], **memory["metadata"]}.get(name)
    if condition in ("*", None):
        return (value is None) == (condition is None)
    if not isinstance(condition, dict):
        condition = {"in" if isinstance(condition, list) else "eq": condition}
    return all(_holds(value, *each) for each in condition.items())


def _holds(value, name, operand):
    if name in ("ne", "nin"):
        return not _holds(value, "eq" if name == "ne" else "in", operand)
    values = [value, *value] if isinstance(value, list) else [value]
    if name in ("eq", "in"):  # By `repr`, since True equals 1 in Python.
        return bool({*map(repr, values)} & {*map(repr, operand if name == "in" else [operand])})
    if name in _ORDERS:
        types = (str,) if isinstance(operand, str) else (int, float)
        return any(type(each) in types and _ORDERS[name](each, operand) for each in values)
    fold = str.lower if name == "icontains" else str
    texts = [fold(each) for each in values if isinstance(each, str)]
    return fold(operand) in (texts[0] if isinstance(value, str) else texts)
