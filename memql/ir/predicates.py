"""Tests on bound expressions."""

from memql import ir
from memql.ir import Expression, Variable


def is_variable(expression: Expression, variable: Variable) -> bool:
    """Return whether `expression` is just that variable."""
    return isinstance(expression, ir.Local) and expression.variable == variable


def is_id(expression: Expression, node: Variable) -> bool:
    """Return whether `expression` is the id of `node`."""
    match expression:
        case ir.Property(operand=of, name="id"):
            return is_variable(of, node)
        case ir.Call(function="id" | "elementId", arguments=(of,)):
            return is_variable(of, node)
    return False


def property_name(expression: Expression, variable: Variable) -> str:
    """Return the name of the variable's property that `expression` reads; empty for any other expression."""
    match expression:
        case ir.Property(operand=of, name=name) | ir.Index(operand=of, index=ir.Constant(value=str() as name)):
            return name if is_variable(of, variable) else ""
    return ""
