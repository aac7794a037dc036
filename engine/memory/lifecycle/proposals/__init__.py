"""What is left in doubt: proposals for a person, doubtful links, and the verdicts that settle them."""
