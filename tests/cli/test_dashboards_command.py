import json

import pytest

from tests.query.service import fresh_tenant
from tests.support.command import invoke_command, running_server

pytestmark = pytest.mark.slow

SHOP = {"name": "Shop", "panels": [{"type": "latency"}, {"type": "gauge", "queries": [{"expr": "up"}]}]}
GRAFANA = {"title": "Stock", "panels": [{"type": "timeseries", "targets": [{"expr": "up"}]}, {"type": "clock"}]}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("dashboards") / "data", "--no-self-tracing") as server:
        yield server


class Repository:
    def __init__(self, server, directory):
        self.server, self.directory, self.tenant = server, directory, fresh_tenant()
        directory.mkdir()

    def write(self, name, content):
        (self.directory / name).write_text(content if isinstance(content, str) else json.dumps(content))

    def apply(self, *flags):
        selection = [f"--url={self.server.url}", f"--tenant={self.tenant}"]
        return invoke_command("dashboards", "apply", str(self.directory), *selection, *flags)

    def stored(self):
        entries = self.server.get_json("/api/v1/dashboards", self.tenant)["dashboards"]
        return {entry["id"]: (entry["name"], entry["updated"]) for entry in entries if not entry["shipped"]}


@pytest.fixture
def repository(server, tmp_path):
    repository = Repository(server, tmp_path / "dashboards")
    repository.write("shop.json", SHOP)
    return repository


def test_applying_again_changes_nothing(repository):
    repository.write("stock.json", GRAFANA)
    repository.write("README.md", "not a dashboard")
    first, stored = repository.apply(), repository.stored()

    assert (first.stdout, "stock.json: " in first.stderr) == ("shop created\nstock created\n", True)
    assert (repository.apply().stdout, repository.stored()) == ("shop unchanged\nstock unchanged\n", stored)

    repository.write("shop.json", SHOP | {"name": "Store"})
    assert repository.apply().stdout == "shop replaced\nstock unchanged\n"
    assert repository.stored()["shop"][0] == "Store"


def test_only_prune_deletes_and_a_dry_run_changes_nothing(repository):
    repository.apply()
    (repository.directory / "shop.json").rename(repository.directory / "store.json")
    stored = repository.stored()

    assert repository.apply("--prune", "--dry-run").stdout == "store created (dry run)\nshop deleted (dry run)\n"
    assert repository.stored() == stored
    repository.apply()
    assert repository.stored().keys() == {"shop", "store"}
    assert repository.apply("--prune").stdout == "store unchanged\nshop deleted\n"

    (repository.directory / "store.json").unlink()
    assert "has no .json files" in repository.apply("--prune").stderr
    assert repository.stored().keys() == {"store"}


@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("z.json", "{", "invalid JSON"),
        ("z.json", "null", "expected a JSON object"),
        ("z.json", {"name": "z", "panels": [{"type": "latency", "width": 99}]}, "width"),
        ("z z.json", SHOP, "becomes an id"),
        ("shop.JSON", SHOP, "another file"),
    ],
)
def test_invalid_file_is_named_and_nothing_changes(repository, name, content, message):
    repository.write(name, content)
    result = repository.apply()
    assert (result.returncode, repository.stored()) == (1, {})
    assert name.lower() in result.stderr.lower()
    assert message in result.stderr


def test_built_in_dashboard_is_not_replaced(repository, server):
    shipped = next(entry["id"] for entry in server.get_json("/api/v1/dashboards")["dashboards"] if entry["shipped"])
    repository.write(f"{shipped}.json", SHOP)
    assert ("built-in" in repository.apply().stderr, repository.stored()) == (True, {})


@pytest.mark.parametrize("flags", [[], ["--dry-run"]])
def test_errors_of_all_files_and_panels_are_reported(repository, flags):
    load = {"type": "promql", "title": "Load", "queries": [{"expr": "rate(foo[5m"}]}
    repository.write("a.json", {"name": "a", "panels": [load, {"type": "logs", "q": "severity >= and ("}]})
    repository.write("b.json", {"name": "b", "panels": [{"type": "latency", "width": 99}]})

    result = repository.apply(*flags)

    assert (result.returncode, repository.stored(), "/preview" in result.stderr) == (1, {}, False)
    for text in ('a.json: error: panel 1 "Load", query 1: ', "a.json: error: panel 2, q: ", "b.json: error: "):
        assert text in result.stderr


def test_single_file_is_applied_but_cannot_prune(repository, server):
    repository.write("other.json", SHOP)
    arguments = [str(repository.directory / "shop.json"), f"--url={server.url}", f"--tenant={repository.tenant}"]

    assert invoke_command("dashboards", "apply", *arguments).stdout == "shop created\n"
    assert invoke_command("dashboards", "apply", *arguments, "--prune").returncode == 2
