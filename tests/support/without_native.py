"""The command `spanhouse` as it runs where spanhouse-native is not installed."""

import sys

from spanhouse_cli.main import main
from spanhouse_storage import native

if __name__ == "__main__":
    sys.modules["spanhouse_native"] = None
    native.find_problem.cache_clear()
    main()
