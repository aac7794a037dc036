"""Preview a change of what a tenant keeps, and apply it to existing data."""
