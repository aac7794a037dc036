"""Execute query plans on the stores of a tenant."""
