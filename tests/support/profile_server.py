"""The installed engine as a single ClickHouse server, with the schema and a user for each settings profile."""

from __future__ import annotations

import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path

import httpx2
from spanhouse_storage import ServerConfig, Store, StoreConfig, open_store

from tests.support.engine_settings import NO_COMPILATION
from tests.support.polling import eventually
from tests.support.ports import free_ports
from tests.support.schema import copy_schema

_CONFIG = """<clickhouse>
<listen_host>127.0.0.1</listen_host><http_port>{}</http_port><tcp_port>{}</tcp_port>
<users_config>users.xml</users_config>
</clickhouse>"""
_USER = "<{0}><password/><networks><ip>127.0.0.1</ip></networks><profile>{0}</profile>{1}</{0}>"


def elements(**values: object) -> str:
    """Return an XML element for each argument."""
    return "".join(f"<{name}>{value}</{name}>" for name, value in values.items())


def fixed(**values: object) -> str:
    """Return the XML of a profile in which a user cannot change these values."""
    return elements(**values, constraints=elements(**dict.fromkeys(values, "<readonly/>")))


class ProfileServer:
    """A context manager that runs the server, and kills it at the end.

    profiles: their XML by the name of the user. users: further XML elements by the name of the user, such as grants.
    """

    def __init__(
        self, directory: Path, has_schema: bool = True, users: dict[str, str] | None = None, **profiles: str
    ) -> None:
        self._directory = directory
        directory.mkdir(parents=True, exist_ok=True)
        if has_schema:
            copy_schema(directory / "data")
        http, tcp = free_ports(2)
        self.url = f"http://127.0.0.1:{http}"
        users = {"default": elements(access_management=1), **(users or {})}
        profiles = {**dict.fromkeys(users, ""), "default": elements(**NO_COMPILATION), **profiles}
        accounts = "".join(_USER.format(name, users.get(name, "")) for name in profiles)
        (directory / "config.xml").write_text(_CONFIG.format(http, tcp))
        (directory / "users.xml").write_text(
            elements(clickhouse=elements(profiles=elements(**profiles), users=accounts))
        )

    def __enter__(self) -> ProfileServer:
        script = Path(__file__).with_name("listening_engine.py")
        self.process = subprocess.Popen([sys.executable, script], cwd=self._directory, stdin=subprocess.PIPE)
        try:
            eventually(self._responds)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self.process:
            self.process.kill()

    def flags(self, user: str = "default") -> list[str]:
        return [f"--store={self.url}", f"--store-user={user}", "--store-database=default"]

    def open(self, user: str = "default") -> closing[Store]:
        return closing(open_store(StoreConfig(engine=ServerConfig(url=self.url, user=user))))

    def _responds(self) -> bool:
        assert self.process.poll() is None, "the server has ended"
        with suppress(httpx2.TransportError):
            return httpx2.post(self.url, content="SELECT 1", trust_env=False).is_success
        return False
