"""The command-line program `spanhouse`."""
