"""The syntax tree of a query: immutable nodes, each with its location in the text.

Comparison ignores locations, so two trees are equal if their queries are. Names are not resolved yet. The printer
converts a tree back to text.
"""

# The modules form one vocabulary: code refers to all nodes as `ast.Match`, `ast.Name` and so on.
from memql.syntax.ast.clauses import *  # noqa: F403
from memql.syntax.ast.expressions import *  # noqa: F403
from memql.syntax.ast.schema import *  # noqa: F403
from memql.syntax.ast.write_verbs import *  # noqa: F403
