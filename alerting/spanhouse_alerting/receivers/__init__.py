"""Receivers and their types. The module of a type has its keys, and the message that results from them."""
