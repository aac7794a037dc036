"""The network side of MemQL: settings, logging, GraphQL and the command line. Only the engine accesses the stores."""

__version__ = "0.5.0"
