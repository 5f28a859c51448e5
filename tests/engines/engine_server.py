"""A release of chdb-core as a ClickHouse server, with a user that has only the documented grants."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path

import httpx2
from spanhouse_storage import ServerConfig, Store, StoreConfig, open_store

from tests.support.engine_settings import SERVER_ZONE
from tests.support.polling import eventually
from tests.support.ports import free_ports

_ROOT = Path(__file__).parents[2]

DATABASE = "spanhouse"
ENGINES = Path(sys.prefix) / "engines"
OLD_RELEASES = ("26.3",)
RELEASES = (*OLD_RELEASES, "26.9", "newest")

_USER_NAME = "restricted"
_CONFIG = """<clickhouse>
<listen_host>127.0.0.1</listen_host><http_port>{http}</http_port><tcp_port>{tcp}</tcp_port>
<users_config>{users}</users_config>
<allow_feature_tier>{tier}</allow_feature_tier>
<access_control_improvements>
<select_from_system_db_requires_grant>true</select_from_system_db_requires_grant>
<select_from_information_schema_requires_grant>true</select_from_information_schema_requires_grant>
</access_control_improvements>
</clickhouse>"""
_USERS = "<clickhouse><profiles><default/></profiles><quotas><default/></quotas><users>{}</users></clickhouse>"
_USER = "<{0}><password/><networks><ip>::/0</ip></networks><profile>default</profile><quota>default</quota>{1}</{0}>"
# As in the description of `store_user`, and for the migration of the table `spans`.
_GRANTS = f"""<grants>
<query>GRANT ALL ON {DATABASE}.*</query>
<query>GRANT TABLE ENGINE ON *</query>
<query>GRANT SELECT ON system.processes</query>
<query>GRANT SELECT ON system.parts</query>
<query>GRANT SELECT ON system.detached_parts</query>
<query>GRANT SELECT ON system.metrics</query>
<query>GRANT SELECT ON system.row_policies</query>
<query>GRANT SHOW ROW POLICIES ON *.*</query>
</grants>"""


def python_path(release: str, source: object = _ROOT) -> str:
    """Return the PYTHONPATH of a process that uses this release of the engine."""
    return os.pathsep.join(map(str, (source, ENGINES / release)))


class EngineServer:
    """A context manager that runs the server. release: a directory of `make test-engines`, such as `26.3`.

    Old releases cannot listen, so `tests.clickhouse_front` serves them. They let every user read the system tables.
    feature_tier: ClickHouse's setting `allow_feature_tier`; 2 forbids experimental and beta features.
    other_users: the XML elements of further users, by name. files: the directory with the databases.
    """

    def __init__(
        self, directory: Path, release: str, feature_tier: int = 0, other_users: dict[str, str] | None = None
    ) -> None:
        assert (ENGINES / release / "chdb").is_dir(), f"{ENGINES / release} has no engine: run `make test-engines`"
        directory.mkdir(parents=True, exist_ok=True)
        config, users = directory / "config.xml", directory / "users.xml"
        http, tcp = free_ports(2)
        config.write_text(_CONFIG.format(http=http, tcp=tcp, users=users, tier=feature_tier))
        # The engine runs its own statements as `default`: all those of the front, or the one that starts to listen.
        default = _USER.format("default", _GRANTS if release in OLD_RELEASES else "")
        others = (_USER.format(*user) for user in {_USER_NAME: _GRANTS, **(other_users or {})}.items())
        users.write_text(_USERS.format(default + "".join(others)))
        self.url = f"http://127.0.0.1:{http}"
        self.flags = [f"--store={self.url}", f"--store-database={DATABASE}", f"--store-user={_USER_NAME}"]
        self._directory = directory
        self._command = [sys.executable, "-m", "tests.support.listening_engine"]
        if release in OLD_RELEASES:
            options = [f"--path={directory}", f"--port={http}", f"--config={config}", "--memory=4000000000"]
            self._command = [sys.executable, "-m", "tests.clickhouse_front", *options]
        self._environment = {**os.environ, "PYTHONPATH": python_path(release), "TZ": SERVER_ZONE}
        self.files = directory / ("engine" if release in OLD_RELEASES else "data")

    def __enter__(self) -> EngineServer:
        self._process = subprocess.Popen(
            self._command, cwd=self._directory, env=self._environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL
        )
        try:
            eventually(self._responds)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self._process:
            self._process.kill()

    def restart(self) -> None:
        self.__exit__()
        self.__enter__()

    def open(self, user: str = _USER_NAME) -> closing[Store]:
        config = StoreConfig(engine=ServerConfig(url=self.url, user=user, database=DATABASE))
        return closing(open_store(config, create_database=True))

    def _responds(self) -> bool:
        assert self._process.poll() is None, "the server has ended"
        with suppress(httpx2.TransportError):
            return httpx2.get(f"{self.url}/ping", trust_env=False).is_success
        return False
