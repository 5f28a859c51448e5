import subprocess
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
from spanhouse_storage import ServerConfig, StoreConfig, StoreError, StoreUnavailable, open_store

from tests.clickhouse_front.process import running_front
from tests.support.programs import require_program
from tests.support.schema import copy_schema
from tests.support.spans import request, segment, span

pytestmark = pytest.mark.slow

SUBJECT = ["-subj", "/CN=spanhouse-test", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"]


@dataclass(frozen=True)
class Server:
    url: str
    certificate: Path


def create_certificate(directory):
    """Return the files of a self-signed certificate and its key."""
    certificate, key = directory / "certificate.pem", directory / "key.pem"
    options = ["-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]
    command = [require_program("openssl"), "req", *options, *SUBJECT, "-keyout", str(key), "-out", str(certificate)]
    subprocess.run(command, check=True, capture_output=True)
    return certificate, key


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("tls")
    certificate, key = create_certificate(directory)
    copy_schema(directory / "clickhouse/engine")
    with running_front(directory / "clickhouse", certificate=(certificate, key)) as url:
        assert url.startswith("https://")
        yield Server(url, certificate)


def open_server(config):
    return open_store(StoreConfig(engine=config))


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_certificate_of_a_configured_authority_is_accepted(server, tmp_path, host):
    url = server.url.replace("127.0.0.1", host)
    with closing(open_server(ServerConfig(url=url, ca_cert=server.certificate))) as store:
        previous_count = store.rows("SELECT count() AS n FROM all_spans")[0]["n"]
        path = tmp_path / "segment"
        path.write_bytes(segment([request({"web": [span()]}).SerializeToString()]))
        store.insert_segment(path, f"segment-{host}")
        assert store.rows("SELECT count() AS n FROM all_spans")[0]["n"] == previous_count + 1


def test_unknown_certificate_is_rejected_and_not_retryable(server):
    with pytest.raises(StoreError, match=r"(?i)certificate.verify.failed") as error:
        open_server(ServerConfig(url=server.url))
    assert not isinstance(error.value, StoreUnavailable)


def test_verification_can_be_disabled(server):
    with closing(open_server(ServerConfig(url=server.url, verify=False))) as store:
        assert store.rows("SELECT 1 AS one") == [{"one": 1}]
