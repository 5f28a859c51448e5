"""Heartbeats: checks that jobs report to, instead of agents running them."""
