"""The steps that find the facts which events tell, and the earlier facts that these may outdate."""
