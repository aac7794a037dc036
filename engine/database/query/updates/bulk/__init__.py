"""Run the updating clauses of a load for all rows at once, without a command for each new node and relation."""
