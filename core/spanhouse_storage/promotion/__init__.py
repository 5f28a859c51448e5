"""Moving the data of the embedded engine to a ClickHouse server or cluster while new data arrives (docs/promote.md)."""
