"""Find the mutations that partitions would break: a record belongs to one journal, and sees only that one's items."""

from collections.abc import Iterator

from memql import ir
from memql.catalog.catalog import Catalog
from memql.ir import updates
from memql.ir.visitor import walk_ir
from server.typedefs.condition_review import list_wide_requirements
from server.typedefs.definitions import NodeType, OwnField, TypeDefinitions
from server.typedefs.statement_review import Finding
from server.typedefs.value_shapes import RelationShape, ValueShapes


class PartitionReview:
    """The review of one mutation."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog, field: OwnField, query: ir.Query) -> None:
        self._types = types
        self._field = field
        self._query = query
        self._parts = list(walk_ir(query))
        self._shapes = ValueShapes(types, catalog, field, query)

    def list_findings(self) -> Iterator[Finding]:
        yield from filter(None, [self._find_failure()])
        if list_wide_requirements(self._query):
            message = "with partitions, no condition can be checked ACROSS USERS"
            yield Finding("error", message, "keep what users compete for in shared nodes")
        yield from self._list_unchecked_relations()

    def _find_failure(self) -> Finding | None:
        """Return why calls would be refused with `SPANS_PARTITIONS`."""
        written = list(self._list_written())
        shared = sorted(node.name for node in written if not node.is_private)
        private = sorted(node.name for node in written if node.is_private)
        if shared and private:
            message = f"with partitions, no record has both `{private[0]}` and `{shared[0]}`"
            return Finding("warning", message, "write private and shared nodes in two mutations")

        read = sorted(node.name for node in self._list_matched() if node.is_private)
        if shared and read:
            message = f"with partitions, a write of `{shared[0]}` can't read `{read[0]}`"
            return Finding("warning", message, "read the private nodes in a query, and pass their values as arguments")
        return None

    def _list_unchecked_relations(self) -> Iterator[Finding]:
        """Yield the single relations of shared nodes that users of different partitions could each get."""
        templates = (part for part in self._parts if isinstance(part, updates.RelationTemplate))
        shapes = (shape for template in templates for shape in self._shapes.find(ir.local(template.variable)))
        created = {(shape.source, shape.type, shape.target) for shape in shapes if isinstance(shape, RelationShape)}

        for source, field, target in self._types.list_relations() if self._field.writes_as_staff else ():
            near, far = (source, target) if field.direction == "out" else (target, source)
            is_exclusive = not (field.type.is_list or near.is_private) and far.is_private
            if is_exclusive and (source, field.relation_type, target) in created:
                message = f"`{near.name}.{field.name}` would be a single node only within each partition"
                yield Finding("error", message, f"make the field a list, or `{far.name}` a type of a team")

    def _list_written(self) -> Iterator[NodeType]:
        for part in self._parts:
            match part:
                case updates.Create():
                    variables = (variable for path in part.paths for variable in path.new_variables)
                    yield from self._place(*map(ir.local, variables))
                case updates.Merge():
                    # A shared node that exists already is only read.
                    merged = self._place(*map(ir.local, part.path.new_variables))
                    yield from (node for node in merged if node.is_private)
                case updates.SetProperties() | updates.SetLabels():
                    yield from self._place(part.target)
                case updates.Delete():
                    yield from self._place(*part.targets)

    def _list_matched(self) -> Iterator[NodeType]:
        for part in self._parts:
            if isinstance(part, ir.Pattern):
                yield from self._place(*map(ir.local, part.nodes))

    def _place(self, *expressions: ir.Expression) -> Iterator[NodeType]:
        """Yield the types that decide in which journal these are. A relation stays with its private end."""
        for expression in expressions:
            nodes = []
            for shape in self._shapes.find(expression):
                if isinstance(shape, RelationShape):
                    nodes.append(shape.target if shape.target.is_private else shape.source)
                elif isinstance(shape, NodeType):
                    nodes.append(shape)
            if len({node.is_private for node in nodes}) == 1:
                yield from nodes
