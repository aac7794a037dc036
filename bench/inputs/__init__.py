"""Builds the inputs of the benchmarks from checkouts of public data sets.

The folder `selections` has what we chose of a source and how we labelled it, as IDs and offsets, without its texts.
"""
