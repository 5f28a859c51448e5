"""Library that finds calls between services in stored spans, and adds them up to edges of the service map."""

from spanhouse_calls.edges import EdgeTable
from spanhouse_calls.matching import MatchedCalls, MatchedEdges, Matching

__all__ = ["EdgeTable", "MatchedCalls", "MatchedEdges", "Matching"]
