"""Execute commands: validate, decide, commit."""
