"""Matters that go on over several conversations, such as a draft or a trip."""
