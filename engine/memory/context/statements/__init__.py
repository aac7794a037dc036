"""Statements: what a person says about themselves and wants of the assistant, in their own words.

sentence → what it states        reading, tastes, instructions
         → what replaces it      sequence, replacement
         → what its facts leave  sentence_facts
         → a tracked insight     engine/memory/lifecycle/tracking/statements.py
         → a line of a prompt    own_statements
"""
