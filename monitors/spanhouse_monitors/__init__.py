"""Checks, hosts and regions, and the election of the primary among instances with separate stores."""
