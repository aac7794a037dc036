"""What a sentence does and is about, by a trained classifier. `training/` has its corpus and its training."""
