"""What is taken out of a message before it is remembered or put into a prompt. The client and the server share it."""
