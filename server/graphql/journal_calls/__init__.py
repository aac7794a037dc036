"""The calls by which resolvers and rules reach the other journals of a partitioned tenant."""
