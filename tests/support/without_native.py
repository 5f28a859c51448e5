"""The command `spanhouse` as it runs where spanhouse-native is not installed."""

import sys

if __name__ == "__main__":
    sys.modules["spanhouse_native"] = None
    from spanhouse_cli.main import main

    main()
