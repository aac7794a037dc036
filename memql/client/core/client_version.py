"""The version of this client. Generated clients get a copy of this module, and can't import `memql.__version__`."""

CLIENT_VERSION = "0.9.0"
