"""The two engines, embedded and on a server, and what their clients need."""
