"""Read and write GraphML, in which Gephi, yEd, networkx, Neo4j and TinkerPop exchange graphs."""
