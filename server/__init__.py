"""The network side of MemQL: settings, logging, GraphQL and the command line. Only the engine accesses the stores."""

from memql import __version__

__all__ = ["__version__"]
