"""Type definitions for a tenant's own graph: read them from GraphQL's schema language, check them, and infer them."""
