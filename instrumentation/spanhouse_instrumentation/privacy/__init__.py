"""Removal of personal data and secrets from telemetry before it leaves the process.

`spanhouse_collector.privacy` has symbolic links to some of these modules, so that both distributions contain them. They
may import only the standard library and, by relative imports, each other.
"""
