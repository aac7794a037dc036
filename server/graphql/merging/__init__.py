"""What the root fields do in a partitioned tenant: the table of their rules, and the merging of journals."""
