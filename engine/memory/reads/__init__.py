"""Read what the memory has derived, and what people have decided about it."""
