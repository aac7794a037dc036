"""What all parts of the engine work with: the clock, threads and their priorities, files, traces and refusals."""
