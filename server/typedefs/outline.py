"""Sort the definitions of a file by what they describe, with each `extend` merged into its type."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from graphql import language as nodes

from server.typedefs.definitions import SCALARS
from server.typedefs.directives import ALTERNATIVES, has_directive

_ROOTS = ("Query", "Mutation")
_LISTS = ("directives", "fields", "values", "interfaces", "types")
_HINTS = {
    "interface": "remove it and `implements`, and give a relation one field for each type",
    "union": "give a relation one field for each type",
    "scalar": "the server runs no JavaScript: use `String` or `JSON` in its place",
    "directive": "the server runs no JavaScript: remove it",
}


class Outline:
    """`objects` are types of nodes or of results. `report` takes a message, its node and a hint."""

    def __init__(self, document: nodes.DocumentNode, report: Callable[[str, nodes.Node, str], None]) -> None:
        self.enums: list[nodes.EnumTypeDefinitionNode] = []
        self.inputs: list[nodes.InputObjectTypeDefinitionNode] = []
        self.objects: list[nodes.ObjectTypeDefinitionNode] = []
        self.relation_properties: list[nodes.ObjectTypeDefinitionNode] = []
        self.roots: list[nodes.ObjectTypeDefinitionNode] = []
        self.schemas: list[nodes.Node] = []
        self.refused_names: set[str] = set()
        self._report = report

        self._properties_names = set(_list_properties_names(document))
        for definition in self._merge_extensions(document):
            self._add(definition)
        for definition in (*self.objects, *self.relation_properties, *self.roots):
            for interface in definition.interfaces or ():
                if interface.name.value not in self.refused_names:
                    report("`implements` is not supported", interface, "remove it")

    def _merge_extensions(self, document: nodes.DocumentNode) -> list[Any]:
        """Projects join their files, so a root type may be defined several times, or be only extended."""
        definitions: list[Any] = []
        indexes: dict[tuple[str, str], int] = {}
        for node in sorted(document.definitions, key=lambda node: isinstance(node, nodes.TypeExtensionNode)):
            key = (_name_keyword(node), _name_definition(node))
            is_extension = isinstance(node, nodes.TypeExtensionNode)
            if key in indexes and (is_extension or _is_root(node)):
                definitions[indexes[key]] = _extend(definitions[indexes[key]], node)
            elif is_extension and not _is_root(node):
                self._report(f"`{key[1][:80]}` is extended, but not defined", node, "add its definition to this file")
            else:
                indexes[key] = len(definitions)
                definitions.append(node)
        return definitions

    def _add(self, node: Any) -> None:
        name = _name_definition(node)
        match _name_keyword(node):
            case "object" | "interface" if has_directive(node, "relationshipProperties"):
                self.relation_properties.append(node)
            case "interface" if name in self._properties_names:  # Before version 4, the directive was optional.
                self.relation_properties.append(node)
            case "object":
                (self.roots if _is_root(node) else self.objects).append(node)
            case "enum":
                self.enums.append(node)
            case "input":
                self.inputs.append(node)
            case "schema":
                self.schemas.append(node)
                for root in node.operation_types or ():
                    if root.type.name.value != (usual_name := root.operation.value.capitalize()):
                        self._report("a root type has its usual name", root.type, f"call it `{usual_name}`")
            case "scalar" if name in SCALARS:
                pass
            case keyword:
                self.refused_names.add(name)
                hint = ALTERNATIVES.get(name) or _HINTS.get(keyword, "remove it: this file has only types")
                self._report(f"this {keyword} is not supported", node, hint)


def name_type(node: nodes.TypeNode) -> str:
    """Return the name within the brackets of a type."""
    while isinstance(node, nodes.ListTypeNode | nodes.NonNullTypeNode):
        node = node.type
    assert isinstance(node, nodes.NamedTypeNode)
    return node.name.value


def _name_keyword(node: nodes.Node) -> str:
    """Return what a definition or an extension is of, such as "enum"."""
    return node.kind.partition("_")[0]


def _name_definition(node: nodes.Node) -> str:
    name = getattr(node, "name", None)
    return name.value if name else ""


def _is_root(node: nodes.Node) -> bool:
    is_object = _name_keyword(node) == "object" and not has_directive(node, "node", "relationshipProperties")
    return is_object and _name_definition(node) in _ROOTS


def _extend(node: Any, extension: Any) -> Any:
    names = [name for name in _LISTS if getattr(extension, name, None)]
    return replace(node, **{name: (*(getattr(node, name) or ()), *getattr(extension, name)) for name in names})


def _list_properties_names(document: nodes.DocumentNode) -> Iterator[str]:
    fields = (field for node in document.definitions for field in getattr(node, "fields", None) or ())
    for directive in (directive for field in fields for directive in field.directives or ()):
        for argument in directive.arguments or ():
            if argument.name.value == "properties" and isinstance(argument.value, nodes.StringValueNode):
                yield argument.value.value
