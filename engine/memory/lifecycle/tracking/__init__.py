"""Keep the stored tasks, goals, amounts and threads equal to what `engine.memory.tracking` finds in messages."""
