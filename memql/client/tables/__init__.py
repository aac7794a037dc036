"""Keep a type equal to a table: read its rows, convert them, compare them with the nodes, and write what differs."""
