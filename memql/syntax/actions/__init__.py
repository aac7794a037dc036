"""The actions of the grammar: functions that build syntax nodes, registered under the names of the rules."""

from memql.syntax.actions import clauses, expressions, patterns, schema, write_verbs
from memql.syntax.actions.rule import ACTIONS, InvalidSyntaxError

__all__ = ["ACTIONS", "InvalidSyntaxError", "clauses", "expressions", "patterns", "schema", "write_verbs"]
