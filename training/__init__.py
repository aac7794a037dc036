"""The data and the commands that fit MemQL's classifier and weights. `./run train` runs them."""
