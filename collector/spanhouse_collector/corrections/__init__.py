"""Corrections of the spans whose relatives or copies were in other segments (docs/adr/0029)."""
