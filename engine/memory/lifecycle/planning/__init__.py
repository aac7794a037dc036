"""Plan the commands for an event: its memory, its entities and its facts. Nothing here writes."""
