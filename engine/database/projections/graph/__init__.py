"""The graph store (Kùzu or Ladybug).

These choices work around Kùzu 0.11.3, and must be checked again for another engine:

- It empties a relation table at `BEGIN; COPY; ROLLBACK`. So nothing is rolled back after a COPY, and the graph is
  rebuilt after a failed write.
- It holds much memory until a checkpoint, and leaks 289 KB at each. So checkpoints go by memory use, and no more often.
- It is slow with a variable-length pattern, and can lose the empty path. So it gets one pattern for each length.
- It returns parallel relations only once in a pattern that closes a cycle. So such a pattern ends at a new node, which
  is compared with the first.
- It can't check visibility, so aggregates are computed outside it.

Ladybug 0.24.1 misreads a COPY of relations whose ends are partly uncommitted. So new nodes are committed first.
"""
