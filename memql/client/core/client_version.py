"""The version of this client. `memql codegen` writes the number into its copy of this module."""

from memql import __version__

CLIENT_VERSION = __version__
