"""Access control: who sends a request, what they may do, and the audit log (docs/reference/access.md)."""
