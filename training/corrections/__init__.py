"""The examples and the program from which corrections and lapses of memory are told from forget requests."""
