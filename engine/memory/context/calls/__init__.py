"""Quote what an agent did with its tools: for a request that is about that, and in the recap of a conversation."""
