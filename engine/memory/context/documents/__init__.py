"""What a context quotes of documents: whether it needs any, their search within a conversation, and whole sections."""
