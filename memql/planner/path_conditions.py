"""Find out what the WHERE of a MATCH asks of its `shortestPath`, so that the search need not try every path.

none(n IN nodes(p) WHERE n.closed)     holds for each relation of the path, taken as a path of its own
any(n IN nodes(p) WHERE n.has_cafe)    holds for at least one of them
length(p) > 3                          bounds the length
"""

from dataclasses import dataclass
from typing import Any, Literal

from memql import ir
from memql.ir import Expression, Variable, visitor
from memql.types.expression_types import BOOLEAN, INTEGER, NODE, list_of

_MIRRORED = {"<": ">", "<=": ">=", ">": "<", ">=": "<=", "=": "="}


@dataclass(frozen=True, slots=True)
class PathConditions:
    """Classifies the conditions on the chain of `step`. `path` is the path that consists of it, if that has a name."""

    step: ir.RelationStep
    path: ir.BoundPath | None

    def is_read_by(self, part: object) -> bool:
        variables = {self.step.variable, self.path and self.path.variable}
        return any(isinstance(each, Variable) and each in variables for each in visitor.walk_ir(part))

    def find_quantity(self, condition: Expression, is_true: bool = True) -> Literal["every", "some"] | None:
        """Return how many relations of a path must meet the condition by themselves; None if that doesn't follow."""
        match condition:
            case ir.BooleanOperation(operator="NOT", operands=(operand,)):
                return self.find_quantity(operand, not is_true)
            case ir.Quantifier(quantifier=quantifier, source=members, where=test):
                if quantifier == "single" and not is_true:
                    return None
            case ir.Call(function="IN", arguments=(test, members)):
                quantifier = "any"
            case _:
                return None
        is_universal = (quantifier in ("all", "none")) == is_true
        if self.is_read_by(test) or not self._lists_members(members, allows_slices=is_universal):
            return None
        return "every" if is_universal else "some"

    def _lists_members(self, members: Expression, *, allows_slices: bool) -> bool:
        """Return whether a list has the nodes or relations of the path, or values that each of them gives alone."""
        rest: object = None
        match members:
            case ir.Local(variable=variable) | ir.Call("nodes" | "relationships", (ir.Local(variable=variable),)):
                return self.is_read_by(variable)
            case ir.Call("tail", (source,)) | ir.Slice(source, None | ir.Constant(0 | 1), None | ir.Constant(-1)):
                return allows_slices and self._lists_members(source, allows_slices=False)
            case ir.ListComprehension(source=source):
                rest = members.where, members.element
            # The binder's forms of a quantifier or comprehension that has a subquery.
            case ir.Case(((ir.Call("IS NULL"), ir.Constant(None)),), ir.Subquery() as source):
                pass
            case ir.Subquery("collect", (ir.Part((ir.Unwind(source), ir.Project(is_grouped=False) as rest)),)):
                if rest.skip or rest.limit:
                    return False
            case _:
                return False
        return not self.is_read_by(rest) and self._lists_members(source, allows_slices=allows_slices)

    def find_length_bound(self, condition: Expression) -> tuple[str, Expression] | None:
        """Return the operator and the value of a condition such as `length(p) > 3`."""
        match condition:
            case ir.Comparison(operator, left, right) if operator in _MIRRORED:
                sides = [(operator, left, right), (_MIRRORED[operator], right, left)]
            case ir.Call("IN", (left, right)):
                sides = [("IN", left, right)]
            case _:
                return None
        for operator, length, value in sides:
            match length if self.is_read_by(length) and not self.is_read_by(value) else None:
                case ir.Call("length" | "size", (ir.Local() | ir.Call("relationships", (ir.Local(),)),)):
                    return operator, value
                case ir.Call("size", (ir.Call("nodes", (ir.Local(),)),)) if operator != "IN":
                    return operator, ir.Call("-", (value, ir.Constant(1, type=INTEGER)), type=value.type)
        return None

    def to_relation_test(self, condition: Expression) -> Expression:
        """Return a condition with a quantity for a path of one relation. Slices such as `nodes(p)[1..-1]` would be
        empty there, so they become the nodes that are no end of the whole path."""

        def replace_slice(part: Any) -> Expression | None:
            match part:
                case ir.Slice(ir.Call("nodes") as nodes, ir.Constant(1), ir.Constant(-1)) if self.is_read_by(nodes):
                    node, ends = Variable(-1, "node", NODE), (self.step.left, self.step.right)
                    tests = tuple(ir.Comparison("<>", ir.local(node), ir.local(end), type=BOOLEAN) for end in ends)
                    is_inner = ir.BooleanOperation("AND", tests, type=BOOLEAN)
                    return ir.ListComprehension(node, nodes, is_inner, None, type=nodes.type)
            return None

        return visitor.rewrite_expression(condition, replace_slice)

    def to_element_condition(self, condition: Expression) -> Expression | None:
        """Return the same condition on each relation of the chain, or None if there is no such form."""
        assert self.step.element is not None
        relation = ir.local(self.step.element)

        def replace_members(part: Any) -> Expression | None:
            if not isinstance(part, Expression) or not self._lists_members(part, allows_slices=False):
                return None
            if isinstance(part, ir.Call) and part.function == "nodes":
                ends = tuple(ir.Call(name, (relation,), type=NODE) for name in ("startNode", "endNode"))
                return ir.ListLiteral(ends, type=list_of(NODE))
            return ir.ListLiteral((relation,), type=part.type) if isinstance(part, ir.Call | ir.Local) else None

        is_simple = not any(
            isinstance(part, ir.Slice | ir.Subquery | ir.PatternSubquery) or getattr(part, "function", "") == "tail"
            for part in visitor.subexpressions(condition)
        )
        if not is_simple or self.find_quantity(condition) != "every":
            return None
        return visitor.rewrite_expression(condition, replace_members)
