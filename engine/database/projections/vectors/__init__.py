"""The vector store (LanceDB, and numpy while it fits in memory).

Vectors are in a mapped file, and LanceDB only selects candidates: each of its calls costs 3 ms, and it can't remove a
row's bytes without rewriting the table. Vectors that are added later get a space of their own, since a new version of
each item would show up in everyone's history.
"""
