"""What got past the error of a tool before: found in a conversation's calls by rule, and looked up by the error."""
