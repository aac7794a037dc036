"""The relations of documents: the entities that they are about and mention, and their links to each other."""
