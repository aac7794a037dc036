"""Adapters for agent frameworks. Each module needs its framework, which MemQL does not install."""
