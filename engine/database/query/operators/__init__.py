"""One module for each family of plan operators."""
