import json

import pytest

from tests.deploy.environments import PASSWORD, compose_environment, image_environment, kubernetes_environment
from tests.support.command import invoke_command

ENVIRONMENTS = {
    "image": image_environment(),
    "compose collector": image_environment() | compose_environment("collector"),
    "compose query": image_environment() | compose_environment("query"),
    "kubernetes collector": image_environment() | kubernetes_environment("collector"),
    "kubernetes query": image_environment() | kubernetes_environment("query"),
}


@pytest.mark.parametrize("deployment", ENVIRONMENTS)
def test_options_exist_and_have_valid_values(deployment):
    options = {name for name in ENVIRONMENTS[deployment] if name.startswith("SPANHOUSE_")}
    result = invoke_command("config", "--json", **ENVIRONMENTS[deployment])
    assert result.returncode == 0, result.stderr
    origins = {option["origin"] for option in json.loads(result.stdout).values()}
    assert options <= origins


@pytest.mark.parametrize(
    "deployment", ["compose collector", "compose query", "kubernetes collector", "kubernetes query"]
)
def test_store_is_a_server_with_a_password(deployment):
    environment = ENVIRONMENTS[deployment]
    assert environment["SPANHOUSE_STORE"] == "http://clickhouse:8123"
    assert environment["SPANHOUSE_STORE_PASSWORD"] == PASSWORD


@pytest.mark.parametrize("name", ["up", "collector", "query", "status", "migrate"])
def test_commands_exist(name):
    result = invoke_command(name, "--help")
    assert (result.returncode, result.stderr) == (0, "")


@pytest.mark.parametrize("deployment", ["compose query", "kubernetes query"])
def test_query_service_sends_its_metrics_with_its_traces(deployment):
    environment = ENVIRONMENTS[deployment]
    assert environment["SPANHOUSE_SELF_METRICS_ENDPOINT"] == environment["SPANHOUSE_SELF_TRACING_ENDPOINT"]
