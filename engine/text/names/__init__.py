"""Find known names in texts: the candidates by their keys, and then a learned score of each in its place."""
