"""An executor that compiles each selection to a Python function.

A refusal of which the operation selects no field becomes an error here, so that no resolver can forget it.
"""
