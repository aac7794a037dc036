"""The training of what a request wants of the typed nodes."""
