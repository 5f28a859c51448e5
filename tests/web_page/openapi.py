"""Print the OpenAPI document of `spanhouse up`, from which `make api-types` generates the types of the web UI."""

from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.command import running_server

if __name__ == "__main__":
    with TemporaryDirectory() as directory, running_server("up", Path(directory) / "data", cold=True) as server:
        print(server.get("/openapi.json")[1].decode())
