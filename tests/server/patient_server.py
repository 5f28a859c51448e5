"""The command `spanhouse`, with waits for recent data that do not depend on the speed of the machine."""

import runpy

from spanhouse_query.http_api import operations

if __name__ == "__main__":
    operations._MAX_WAIT_SECONDS = 60
    runpy.run_module("spanhouse_cli", run_name="__main__")
