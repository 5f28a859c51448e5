"""What else changed in the first cause. Circumstances have no score, so they do not change the ranking."""
