"""Fill typed nodes from texts: record what a language model claims, and make the graph follow the claims."""
