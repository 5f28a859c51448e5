"""The status page and the badges of public checks, which need no login."""
