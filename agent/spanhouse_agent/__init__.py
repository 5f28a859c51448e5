"""The agent of Spanhouse, which reports the metrics of its host and runs checks."""

__version__ = "0.6.0"
