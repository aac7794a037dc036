"""Decide a write by key whose item exists: what would have been a new item becomes the next version of that one."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
import orjson

from engine.database.write.decide.cycles import check_cycle
from engine.database.write.decide.decision import Decision, DecisionView, create_version, neighbours
from engine.embedding.minilm_models import ENGLISH, MULTILINGUAL
from engine.model.events import ItemRecorded, RelationRecorded, Vector
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import PINNED
from memql.errors import conflict, invalid
from memql.types.values import Value, properties_to_json

_SAME_VECTOR_COSINE = 0.9999
"""Cosine from which two vectors of one text count as equal. A second embedding differs in its last bits."""
_SAME_8_BIT_COSINE = 0.97
"""The same for the local models, whose vectors may be computed in 8 bits or in floats, and may be rounded or not."""
_LOCAL_MODELS = tuple(f"{model.name.lower()}@" for model in (ENGLISH, MULTILINGUAL))


def replace_item(
    view: DecisionView, old: ItemState, new: ItemRecorded, relations: Sequence[RelationRecorded]
) -> Decision:
    """Give `old` the values of `new`, and those of its relations that it lacks. Without a difference, nothing is
    written."""
    if new.domain != old.domain:
        message = f"`{old.id}` has this external key in the domain `{old.domain}`, which cannot be changed"
        raise RefusedError(conflict("EXTERNAL_KEY_TAKEN", message, "domain", "give that domain, or forget it first"))
    if old.kind == "Memory" and PINNED in old.properties:  # A program that renews a note doesn't know who pinned it.
        new = replace(new, properties={PINNED: old.properties[PINNED], **new.properties})
    has_same_text = view.catalog.text_of(old.kind, old.properties) == view.catalog.text_of(new.kind, new.properties)
    old_vector = view.vector(old) if has_same_text else None
    has_same_values = (
        (new.labels, new.valid_from, new.valid_to) == (old.labels, old.valid_from, old.valid_to)
        and _serialize(new.properties) == _serialize(old.properties)
        and (new.vector is None or _are_equal(new.vector, old_vector))
    )
    version = create_version(
        view, old, new.vector or old_vector, valid_from=new.valid_from, valid_to=new.valid_to, labels=new.labels,
        properties=new.properties, reason=new.reason,
    )  # fmt: skip
    return Decision((*(() if has_same_values else (version,)), *_add_relations(view, old, relations)), (old.id,))


def _serialize(properties: Mapping[str, Value]) -> bytes:
    """Return properties as JSON. Unlike in Python, `true` differs from 1 there."""
    return orjson.dumps(properties_to_json(properties), option=orjson.OPT_SORT_KEYS)


def _are_equal(new: Vector, old: Vector | None) -> bool:
    if old is None or (new.model, len(new.data)) != (old.model, len(old.data)):
        return False
    first, second = (np.frombuffer(vector.data, "<f4").astype(np.float64) for vector in (new, old))
    min_cosine = _SAME_8_BIT_COSINE if new.model.startswith(_LOCAL_MODELS) else _SAME_VECTOR_COSINE
    return bool(first @ second >= min_cosine * np.linalg.norm(first) * np.linalg.norm(second))


def _add_relations(
    view: DecisionView, item: ItemState, relations: Sequence[RelationRecorded]
) -> list[RelationRecorded]:
    added: list[RelationRecorded] = []
    for relation in relations:
        if relation.target == item.root:
            raise RefusedError(invalid("ITSELF", f"a link leads to `{item.id}` itself", "links", "remove it"))
        if relation.target in neighbours(view, relation.kind, item.root):
            continue
        if (kind := view.catalog.relation(relation.kind)) and kind.acyclic:
            check_cycle(view, kind.name, item, view.item_by_root(relation.target), "links")
        row = view.next_row + len(added)
        added.append(replace(relation, source=item.root, root=row, row=row))
    return added
