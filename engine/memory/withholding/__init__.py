"""Keep what has a withheld label, and the fiction of other conversations, out of prompts."""
