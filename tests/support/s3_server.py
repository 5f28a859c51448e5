"""SeaweedFS as an S3 server on loopback, and the engine as a server that has the example's storage policy for it."""

import json
import os
import re
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx2

from tests.support.engine_settings import NO_COMPILATION
from tests.support.polling import eventually
from tests.support.ports import free_ports

_REPOSITORY = Path(__file__).parents[2]
_PORTS = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
_KEY, _SECRET = "test-key", "test-secret"
_IDENTITIES = [
    {"name": "clickhouse", "credentials": [{"accessKey": _KEY, "secretKey": _SECRET}], "actions": ["Admin"]},
    {"name": "anonymous", "actions": ["Admin"]},
]
_SERVER = """<clickhouse>
<listen_host>127.0.0.1</listen_host><tcp_port>{tcp}</tcp_port><http_port>{http}</http_port>
<max_server_memory_usage>2147483648</max_server_memory_usage><users_config>users.xml</users_config>"""
_SETTINGS = "".join(f"<{name}>{value}</{name}>" for name, value in NO_COMPILATION.items())
_USERS = f"""<clickhouse><profiles><default>{_SETTINGS}</default></profiles>
<users><default><password/><networks><ip>::/0</ip></networks><profile>default</profile>
<access_management>1</access_management></default></users>
</clickhouse>"""


class S3Server:
    """program: the path of `weed`. The bucket exists once `start` has returned."""

    def __init__(self, program, directory):
        directory.mkdir()
        (directory / "s3.json").write_text(json.dumps({"identities": _IDENTITIES}))
        ports = dict(zip(_PORTS, free_ports(len(_PORTS)), strict=True))
        self.bucket = f"http://127.0.0.1:{ports['s3.port']}/spanhouse"
        self.process = None
        self._directory = directory
        self._command = [
            *(program, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"),
            *("-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-master.electionTimeout=200ms"),
            *("-master.volumeSizeLimitMB=256", "-volume.max=32", "-volume.minFreeSpace=0"),
            *("-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"),
            *(f"-{name}={port}" for name, port in ports.items()),
        ]

    def start(self):
        with (self._directory / "output").open("ab") as output:
            self.process = subprocess.Popen(self._command, cwd=self._directory, stdout=output, stderr=output)

        def stores_objects():
            assert self.process.poll() is None, (self._directory / "output").read_text()
            with suppress(httpx2.TransportError):
                _request("PUT", self.bucket)
                return _request("PUT", f"{self.bucket}/ready", content=b"x" * 4096).is_success

        eventually(stores_objects)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def list_objects(self):
        keys = re.findall("<Key>(parts/[^<]*)</Key>", _request("GET", f"{self.bucket}?max-keys=10000").text)
        return set(keys)


class TieredServer:
    def __init__(self, url):
        self.url = url

    def query(self, sql):
        response = _request("POST", self.url, content=sql)
        assert response.is_success, response.text
        return [line.split("\t") for line in response.text.splitlines()]


@contextmanager
def tiered_server(directory, s3):
    """Run the engine with ClickHouse's HTTP interface, and with deploy/clickhouse/cold-storage.xml."""
    directory.mkdir(exist_ok=True)
    tcp, http = free_ports(2)
    example = (_REPOSITORY / "deploy/clickhouse/cold-storage.xml").read_text()
    (directory / "config.xml").write_text(example.replace("<clickhouse>", _SERVER.format(tcp=tcp, http=http)))
    (directory / "users.xml").write_text(_USERS)
    environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    environment |= {"S3_ENDPOINT": f"{s3.bucket}/parts/", "S3_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}
    environment |= {"S3_ACCESS_KEY_ID": _KEY, "S3_SECRET_ACCESS_KEY": _SECRET}
    command = [sys.executable, str(_REPOSITORY / "tests/support/listening_engine.py")]
    server = TieredServer(f"http://127.0.0.1:{http}")
    with subprocess.Popen(command, cwd=directory, env=environment, stdin=subprocess.PIPE) as process:

        def responds():
            assert process.poll() is None, "the server has ended"
            with suppress(httpx2.TransportError):
                return server.query("SELECT 1")

        try:
            eventually(responds)
            yield server
        finally:
            process.kill()


def _request(method, url, **options):
    return httpx2.request(method, url, timeout=None, trust_env=False, **options)
