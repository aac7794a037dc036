"""Path search: quantified groups, shortest paths and path selectors."""
