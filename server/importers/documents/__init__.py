"""Files as documents: each format is converted to Markdown, which is split into sections."""
