"""Tests of the web UI. This is a package, so that its server and browser end after its last test."""
