"""Tests of running servers. This is a package, so that the servers end after its last test."""
