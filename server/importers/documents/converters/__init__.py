"""Convert each format to Markdown. These modules need the extra `documents`, and run only in the reader process."""
