"""Evaluation turns rules and stored data into alerts and recorded series."""
