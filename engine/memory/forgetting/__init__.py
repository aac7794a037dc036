"""A person's pleas to forget, and the sentences that they are about.

    message → plea (pleas, corrections) → candidates → matter (matter, anchor, records) → echoes

Only `chat_reader` and `item_sentences` read a tenant. engine/memory/lifecycle/forgetting writes the result.
"""
