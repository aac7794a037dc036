"""The memory of agents, which is built on the database: what is derived from messages, and what a prompt gets."""
