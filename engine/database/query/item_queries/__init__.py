"""Filter, sort and aggregate items without query text. GraphQL uses these."""
