"""Assignment of checks to the agents that can run them."""
