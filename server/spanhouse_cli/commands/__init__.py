"""The subcommands of the command-line program `spanhouse`."""
