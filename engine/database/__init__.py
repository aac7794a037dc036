"""The database: the journal, its projections, and the writes and reads on them. It never imports the memory."""
