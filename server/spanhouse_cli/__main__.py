"""Entry point for `python -m spanhouse_cli`, which runs the command-line program `spanhouse`."""

from spanhouse_cli.main import main

if __name__ == "__main__":
    main(prog_name="spanhouse")
