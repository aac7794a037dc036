"""Careless chats with the records that they should fill."""
