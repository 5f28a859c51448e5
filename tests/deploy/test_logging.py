"""What the ClickHouse servers of all deployments record about themselves."""

import shutil
from xml.etree import ElementTree

import pytest

from tests.deploy.conftest import DEPLOY
from tests.deploy.engine import query, running_engine
from tests.deploy.manifests import CLUSTER, KUBERNETES, SINGLE_NODE, build_manifests, pod_templates

LOGGING = KUBERNETES / "clickhouse-logging/logging.xml"
MOUNT_PATH = "/etc/clickhouse-server/config.d/logging.xml"
# The tables that the configuration of ClickHouse's image enables without a TTL, and that get rows in normal operation.
DEFAULT_TABLES = [
    "asynchronous_metric_log",
    "background_schedule_pool_log",
    "error_log",
    "metric_log",
    "part_log",
    "query_log",
    "query_metric_log",
    "query_views_log",
    "text_log",
    "trace_log",
]


@pytest.mark.slow
def test_each_system_log_is_removed_or_expires(tmp_path):
    (tmp_path / "config.d").mkdir()
    shutil.copy(LOGGING, tmp_path / "config.d")
    defaults = "".join(f"<{name}><database>system</database><table>{name}</table></{name}>" for name in DEFAULT_TABLES)

    with running_engine(tmp_path, defaults) as engine:
        query(engine, "SYSTEM FLUSH LOGS")
        ttl = r"extract(engine_full, 'TTL event_date \\+ (\\S+)')"
        tables = query(engine, f"SELECT name, {ttl} FROM system.tables WHERE engine = 'MergeTree' ORDER BY name")

    assert tables == [[name, "toIntervalDay(7)"] for name in ("error_log", "part_log", "query_log")]


def test_server_logs_to_the_console_and_to_no_file():
    logger = ElementTree.parse(LOGGING).find("logger")
    assert "replace" in logger.attrib
    assert {setting.tag: setting.text for setting in logger} == {"level": "information", "console": "1"}


def test_compose_mounts_the_file_and_limits_the_output_of_all_services(compose):
    mounts = [mount.split(":") for mount in compose["services"]["clickhouse"]["volumes"]]
    assert [DEPLOY / source for source, target, *_ in mounts if target == MOUNT_PATH] == [LOGGING]
    assert all("max-size" in service["logging"]["options"] for service in compose["services"].values())


@pytest.mark.slow
@pytest.mark.parametrize("directory", [SINGLE_NODE, CLUSTER], ids=["single-node", "cluster"])
def test_overlay_mounts_the_file_in_each_server(directory):
    manifests = build_manifests(directory)
    config_maps = {each["metadata"]["name"]: each["data"] for each in manifests if each["kind"] == "ConfigMap"}
    pods = [template["spec"] for name, template in pod_templates(manifests).items() if name.startswith("clickhouse")]
    assert pods
    for pod in pods:
        (mount,) = (mount for mount in pod["containers"][0]["volumeMounts"] if mount["mountPath"] == MOUNT_PATH)
        (volume,) = (volume for volume in pod["volumes"] if volume["name"] == mount["name"])
        assert config_maps[volume["configMap"]["name"]][mount["subPath"]] == LOGGING.read_text()
