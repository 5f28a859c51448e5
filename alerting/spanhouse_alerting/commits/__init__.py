"""The stored state of alerting: commits of the leader, and user changes that any process writes."""

from spanhouse_alerting.commits.journal import Journal, LeaseLost

__all__ = ["Journal", "LeaseLost"]
