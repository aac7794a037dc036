"""Evaluate expressions on whole columns with numpy."""
