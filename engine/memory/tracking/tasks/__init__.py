"""To-dos and appointments, and what later messages do to them."""
