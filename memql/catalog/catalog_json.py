"""Read a catalog from JSON: the field `catalog` of GraphQL, which `memql catalog` writes to a file for commands that
work without a server."""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import Kind, Property, RelationKind
from memql.catalog.predicates import PREDICATES, Predicate
from memql.errors import Refusal, invalid
from memql.types.plain_nodes import PlainNames


def catalog_from_json(data: object) -> Catalog | Refusal:
    """Create a catalog from its JSON; return a refusal if it is not one. Unknown keys are ignored."""
    try:
        return _parse_catalog(data)
    except KeyError, TypeError, ValueError, AttributeError:
        return invalid("NO_CATALOG", "this is not a catalog", "", "`memql catalog --out FILE` writes one")


def _parse_catalog(data: Any) -> Catalog:
    kinds = {
        str(each["name"]): Kind(
            str(each["name"]), str(each["prefix"]), each["layer"], str(each["text"]), _parse_properties(each),
            str(each["description"]),
        )
        for each in data["kinds"]
    }  # fmt: skip
    relations = {
        str(each["name"]): RelationKind(
            str(each["name"]),
            str(each["description"]),
            bool(each["acyclic"]),
            bool(each["lasting"]),
            _parse_properties(each),
        )
        for each in data["relations"]
    }
    return Catalog(
        MappingProxyType(kinds), MappingProxyType(relations), frozenset(map(str, data["labels"])),
        bool(data["open"]), int(data["version"]),
        _parse_predicates(data.get("predicates")), plain_names=_parse_plain_names(data.get("plainNames")),
    )  # fmt: skip


def _parse_plain_names(data: Any) -> PlainNames | None:
    if data is None:
        return None
    fields = ("labels", "relationTypes", "nodeProperties", "relationProperties")
    return PlainNames(bool(data["hasNodes"]), *(frozenset(map(str, data[name])) for name in fields))


def _parse_predicates(data: Any) -> Mapping[str, Predicate]:
    """Return the predicates; the built-in ones if the file was written before there were any."""
    if data is None:
        return PREDICATES
    predicates = (
        Predicate(
            str(each["name"]),
            str(each["category"]),
            bool(each["functional"]),
            each["inverse"],
            str(each["description"]),
        )
        for each in data
    )
    return MappingProxyType({predicate.name: predicate for predicate in predicates})


def _parse_properties(owner: Any) -> Mapping[str, Property]:
    return MappingProxyType(
        {
            str(definition["name"]): Property(
                str(definition["name"]), str(definition["type"]), str(definition.get("description", ""))
            )
            for definition in owner["properties"]
        }
    )
