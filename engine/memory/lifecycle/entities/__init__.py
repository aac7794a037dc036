"""The steps that find the people and things which events name."""
