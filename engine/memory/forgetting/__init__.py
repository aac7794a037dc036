"""A person's pleas to forget, and the sentences that they are about.

    message → plea (pleas) → candidates → matter (matter, anchor) → echoes

Only `chat_reader` and `item_sentences` read a tenant. engine/memory/lifecycle/forgetting writes the result.
"""
