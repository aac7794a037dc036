"""The parts of an import that belong to the command line: its arguments, exports, and erasing what was imported."""
