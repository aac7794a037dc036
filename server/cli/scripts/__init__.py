"""Scripts of several statements, and LOAD CSV, which the command line turns into requests to the server."""
