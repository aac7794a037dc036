"""The text that an agent's prompt gets for a request. `context.py` has the steps."""
