"""Make the documents of a collection equal the files of a folder: list both, plan, then put and remove."""
