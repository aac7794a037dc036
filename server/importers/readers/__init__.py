"""The readers: for each format a function from a file to its records. `formats` lists them."""
