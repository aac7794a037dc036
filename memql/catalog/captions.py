"""Choose what stands for an item in a list or a picture. All interfaces use this rule.

A context names a typed node by `NodeDisplay.caption` instead. That has the same order without the guesses, since a
prompt gets only what the types offer to it.

A node of a tenant's own graph gets the first of these that it has:

1. a field with `@name`, or the `text` property of a declared kind;
2. a usual name: `name`, `productName` for a `Product`, `fullName`, `displayName`, `title`, `text`, `content`, and then
   any other property that ends in `name` or `title`;
3. a unique key, or one of `_KEY_NAMES`, also after the label, as in `orderId`;
4. its first string, or else its first integer.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import ANSWER_KIND, CALL_KIND
from memql.types.plain_nodes import list_labels
from memql.types.values import Value, to_plain_json

MAX_CAPTION_CHARACTERS = 200
_KEY_NAMES = ("id", "key", "number", "no", "code", "sku")


class Caption(NamedTuple):
    """The beginning of a property's value, in one line, and the name of that property. Both are empty if none fits."""

    text: str = ""
    property_name: str = ""
    is_key: bool = False


def find_caption(catalog: Catalog, kind: str, labels: Sequence[str], properties: Mapping[str, Value]) -> Caption:
    """Return the caption of an item. It has only what `properties` have, so pass those of the reader's view.

    >>> find_caption(Catalog(), "Plain node", ["Order"], {"status": "shipped", "orderId": 10248})
    Caption(text='10248', property_name='orderId', is_key=True)
    """
    if catalog.is_own_kind(kind):
        candidates = _list_own_candidates(catalog, list_labels(kind, labels), properties)
    else:
        candidates = ((name, False) for name in _list_built_in_candidates(catalog, kind, properties))
    for name, is_key in candidates:
        value = properties.get(name)
        if value is None or isinstance(value, bool | list | dict):
            continue
        if text := shorten_line(str(to_plain_json(value)), MAX_CAPTION_CHARACTERS):
            return Caption(text, name, is_key)
    return Caption()


def shorten_line(text: str, max_characters: int) -> str:
    """Return the beginning of a text in one line."""
    line = " ".join(text[: 4 * max_characters].split())
    return line if len(line) <= max_characters else f"{line[: max_characters - 1].rstrip()}…"


def _list_built_in_candidates(catalog: Catalog, kind: str, properties: Mapping[str, Value]) -> Iterator[str]:
    # An amount or a statement is one sentence, which says more than its title.
    if kind == "Insight" and properties.get("category") not in ("amount", "statement"):
        yield "title"
    if kind == CALL_KIND:
        yield "tool"
    # An answer has no text in the catalog, since it isn't searched.
    yield "content" if kind == ANSWER_KIND else catalog.kinds[kind].text_property
    yield "name"


def _list_own_candidates(
    catalog: Catalog, labels: Sequence[str], properties: Mapping[str, Value]
) -> Iterator[tuple[str, bool]]:
    """Yield the names of properties, best first, each with whether it is a key."""
    yield from ((field.name, False) for field in catalog.types.name_properties if field.label in labels)
    yield from ((catalog.kinds[label].text_property, False) for label in labels if label in catalog.kinds)

    # Without its label, `orderId` is the `id` of an order, but `customerId` is not.
    stems = {name: _remove_label(name, labels) for name in properties}
    yield "name", False
    for usual in ("name", "fullname", "displayname", "title", "text", "content"):
        yield from ((name, False) for name, stem in stems.items() if stem == usual)
    yield from ((name, False) for name, stem in stems.items() if stem.endswith(("name", "title")))

    # A unique `id` is often generated, and says less than a key that people have chosen.
    keys = [key.keys[0] for key in catalog.constraints if key.label in labels and len(key.keys) == 1]
    yield from ((name, True) for name in sorted(keys, key=lambda name: name == "id"))
    yield from ((name, True) for name, stem in stems.items() if stem in _KEY_NAMES)

    for type_ in (str, int):
        yield from ((name, False) for name, value in properties.items() if type(value) is type_)


def _remove_label(name: str, labels: Sequence[str]) -> str:
    """Return the name of a property in lower case, without underscores and without a label at its start."""
    stem = name.lower().replace("_", "")
    prefixes = (label.lower().replace("_", "") for label in labels)
    # The label `N` is no part of `name`.
    rests = (stem.removeprefix(prefix) for prefix in prefixes if stem.startswith(prefix))
    return next((rest for rest in rests if rest in ("name", "title", *_KEY_NAMES)), stem)
