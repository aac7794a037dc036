"""Profiles: the few current facts that say most about an entity, in sections."""
