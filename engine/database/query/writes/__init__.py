"""Execute statements that write."""
