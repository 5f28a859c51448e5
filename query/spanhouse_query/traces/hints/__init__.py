"""The checks behind the hints about mistyped filters. `empty_results` runs them in order."""
