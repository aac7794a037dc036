"""The journals of a partitioned tenant as a whole: their names, backups, exports and checks, and splitting them."""
