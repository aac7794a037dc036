"""The checks of `memql doctor`: whether an installation is fit for production, and what to do if not."""
