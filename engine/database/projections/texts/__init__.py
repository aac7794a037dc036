"""The text store (Tantivy)."""
