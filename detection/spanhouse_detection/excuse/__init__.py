"""The third step: harmless reasons for an unusual value. Usual values cost nothing here."""
