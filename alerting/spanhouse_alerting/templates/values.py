"""The values that templates work with."""


class Struct:
    """A value with named fields."""
