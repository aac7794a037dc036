"""Documents that stay current: files and texts as sections."""
