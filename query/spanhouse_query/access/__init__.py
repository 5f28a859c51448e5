"""Endpoints for signing in, and for users, tokens and the audit log (docs/reference/access.md)."""
