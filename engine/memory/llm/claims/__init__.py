"""Read claims about typed nodes in texts with a language model: its prompt, its reply, and the checks of that."""
