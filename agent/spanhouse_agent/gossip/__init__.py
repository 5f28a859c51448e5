"""Gossip among agents, following SWIM. Only `node` and `view` do I/O, so that tests can simulate the other modules."""
