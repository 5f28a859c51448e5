"""Encryption of the stored receivers and checks, which contain secrets."""
