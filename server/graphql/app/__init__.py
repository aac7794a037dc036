"""The typed API at `/graphql/app`: a schema for each tenant, generated from its type definitions."""
