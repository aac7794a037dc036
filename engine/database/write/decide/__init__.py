"""Convert a command to events, or refuse it. Pure functions."""
