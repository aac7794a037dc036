"""Execution of Cypher's updating clauses: they change a graph in memory, whose differences become one command."""
