"""Delivery of points and spans to collectors, with storage on disk while none accepts them."""
