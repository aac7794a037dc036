"""The names of the fields that say how a call of a tool went."""

STATUS_FIELDS = frozenset({"status", "state", "success", "ok", "error", "outcome"})
"""The last word of a field's name."""
PREVIEW_STATES = frozenset({"preview", "dryrun", "simulated"})
PREVIEW_ARGUMENTS = {"confirm": False, "confirmed": False, "dryrun": True, "preview": True, "validateonly": True}
"""Names in lower case and without separators, with the value that asks a tool to change nothing."""
