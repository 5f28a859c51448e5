"""Run the command `spanhouse` as if kept traces stayed for two days, although no option says so."""

from dataclasses import replace

from spanhouse_cli.main import main
from spanhouse_server import store_setup

if __name__ == "__main__":
    store_setup.keep_longer_periods = lambda store, settings: replace(settings, retention_important=2 * 86_400)
    main()
