"""Mechanisms that at least two packages need. This package imports no other package of Spanhouse."""
