import importlib.metadata
import subprocess
import sys

import pytest

from tests.deploy.conftest import DEPLOY, ROOT

FILES = [DEPLOY / "compose.yaml", DEPLOY / "failover/compose.yaml"]


@pytest.mark.slow
def test_files_match_the_compose_specification():
    command = [sys.executable, "-m", "check_jsonschema", "--builtin-schema", "vendor.compose-spec", *FILES]
    result = subprocess.run(command, capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (0, ""), result.stdout


def test_services_are_clickhouse_collector_and_query(compose):
    commands = {name: service.get("command") for name, service in compose["services"].items()}
    assert commands == {"clickhouse": None, "collector": ["collector"], "query": ["query"]}


def test_services_have_image_version_healthcheck_and_memory_limit(compose):
    for name, service in compose["services"].items():
        assert service["image"].rpartition(":")[2][0].isdigit(), f"{name}: the tag is not a version"
        assert service["healthcheck"]["test"][0] == "CMD", f"{name}: healthcheck"
        assert service["mem_limit"].endswith("g"), f"{name}: memory limit"


def test_volumes_are_declared_and_used(compose):
    mounts = {mount.split(":")[0] for service in compose["services"].values() for mount in service.get("volumes", [])}
    assert {source for source in mounts if not source.startswith("./")} == set(compose["volumes"])


def test_ports_are_published_on_loopback_only(compose):
    ports = [port for service in compose["services"].values() for port in service.get("ports", [])]
    assert sorted(ports) == ["127.0.0.1:4317:4317", "127.0.0.1:4318:4318", "127.0.0.1:8080:8080"]


def test_password_comes_from_the_environment_and_is_required(compose):
    services = compose["services"]
    passwords = {
        services["clickhouse"]["environment"]["CLICKHOUSE_PASSWORD"],
        services["collector"]["environment"]["SPANHOUSE_STORE_PASSWORD"],
        services["query"]["environment"]["SPANHOUSE_STORE_PASSWORD"],
    }
    (password,) = passwords
    assert password.startswith("${SPANHOUSE_STORE_PASSWORD:?")


def test_services_share_database_and_user(compose):
    server = compose["services"]["clickhouse"]["environment"]
    for name in ("collector", "query"):
        client = compose["services"][name]["environment"]
        assert client["SPANHOUSE_STORE"] == "http://clickhouse:8123"
        assert client["SPANHOUSE_STORE_DATABASE"] == server["CLICKHOUSE_DB"]
        assert client["SPANHOUSE_STORE_USER"] == server["CLICKHOUSE_USER"]


def test_clickhouse_server_has_the_version_of_the_embedded_engine(compose):
    embedded_version = importlib.metadata.version("chdb-core")  # equals the version of ClickHouse
    tag = compose["services"]["clickhouse"]["image"].rpartition(":")[2]
    assert embedded_version.split(".")[:2] == tag.split(".")[:2]
    manifest = (DEPLOY / "kubernetes/overlays/single-node/clickhouse.yaml").read_text()
    assert f"image: docker.io/clickhouse/clickhouse-server:{tag}\n" in manifest


def test_one_service_builds_the_image_before_the_other_uses_it(compose):
    collector, query = compose["services"]["collector"], compose["services"]["query"]
    assert (query["image"], query["pull_policy"]) == (collector["image"], "never")
    assert "build" not in query
    assert "collector" in query["depends_on"]


def test_build_context_and_file_exist(compose):
    build = compose["services"]["collector"]["build"]
    context = (DEPLOY / build["context"]).resolve()
    assert context == ROOT
    assert (context / build["dockerfile"]).is_file()
