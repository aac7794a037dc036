"""The examples and the program from which contexts learn which requests are about calls of tools."""
