"""Find names and facts in English texts with a dependency parser."""
