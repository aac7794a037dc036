"""Compress conversations that have gone quiet: a summary of what was said, and the procedure that their logs show."""
