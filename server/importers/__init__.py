"""Read the files that people import, and record their content. The command line and the console share this."""
