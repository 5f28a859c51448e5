"""Moving the data of the embedded engine to a server or cluster while new data arrives (docs/operate/promote.md)."""
