"""The API of the page Privacy, which needs both the rules of the collector and the stored data."""
