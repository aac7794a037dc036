"""A person's pleas to forget, and the sentences that they are about. The functions are pure."""
