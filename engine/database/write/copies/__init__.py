"""The copies that the partitions of a tenant have of the records of its home."""
