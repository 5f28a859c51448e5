"""Delivery of one message over HTTP or SMTP, which all types of receivers use."""
