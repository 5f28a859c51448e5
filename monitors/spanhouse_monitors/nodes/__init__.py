"""Agents and the health of their hosts."""
