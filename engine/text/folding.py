"""Case folding for patterns whose matches must have the positions of the original text."""


def fold(text: str) -> str:
    """Return the text in lower case and with plain apostrophes, with every character in its place."""
    return text.replace("İ", "I").lower().replace("’", "'")  # The lower case of İ has two characters.
