"""The steps that link a memory to similar ones, and a section to the entities that it names."""
