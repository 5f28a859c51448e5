"""The steps of deploy/README.md: new installations require a login, and older ones stay open."""

import json
import re
import secrets
import shlex
import subprocess
import sys
from contextlib import ExitStack, contextmanager

import pytest

from tests.cli.readiness import is_ready
from tests.deploy.conftest import DEPLOY
from tests.deploy.environments import (
    SERVICES,
    compose_environment,
    image_environment,
    kubernetes_environment,
    set_password,
    step,
    write_env_file,
)
from tests.support.command import http_request, invoke_command, running_command
from tests.support.polling import eventually
from tests.support.ports import free_ports


def access_of(environment):
    return json.loads(invoke_command("config", "--json", **environment).stdout)["access"]["value"]


def test_env_file_is_private_and_is_not_overwritten(tmp_path):
    assert write_env_file(tmp_path) == write_env_file(tmp_path)
    assert (tmp_path / "deploy/.env").stat().st_mode & 0o777 == 0o600


@pytest.mark.slow
@pytest.mark.parametrize("service", SERVICES)
def test_login_is_required_unless_it_is_turned_off(service):
    defaults = image_environment() | compose_environment(service), image_environment() | kubernetes_environment(service)
    opened = compose_environment(service, "open"), kubernetes_environment(service, access="open")
    assert [access_of(environment) for environment in (*defaults, *opened)] == ["required", "required", "open", "open"]


@contextmanager
def running_services(compose, clickhouse, directory):
    """Run the services as processes, and yield their variables. Only addresses and paths differ from containers."""
    access = "required"  # as for the addresses of containers
    otlp, *addresses = (f"127.0.0.1:{port}" for port in free_ports(3))
    shared = {
        "SPANHOUSE_STORE": clickhouse.url,
        "SPANHOUSE_STORE_USER": clickhouse.user,
        "SPANHOUSE_STORE_PASSWORD": clickhouse.password,
        "SPANHOUSE_STORE_DATABASE": f"test_{secrets.token_hex(6)}",
        "SPANHOUSE_OTLP_GRPC": "127.0.0.1:0",
        "SPANHOUSE_OTLP_HTTP": otlp,
        "SPANHOUSE_SELF_TRACING_ENDPOINT": f"http://{otlp}",
    }
    environments = {}
    with ExitStack() as stack:
        for name, address in zip(SERVICES, addresses, strict=True):
            own = {"SPANHOUSE_HTTP": address, "SPANHOUSE_DATA_DIR": str(directory / name)}
            environments[name] = image_environment() | compose_environment(name, access) | shared | own
            log, command = directory / f"{name}.log", compose["services"][name]["command"]
            process = stack.enter_context(running_command(log, *command, **environments[name]))
            eventually(lambda: process.poll() is not None or is_ready(address))  # noqa: B023 - called at once
            assert process.poll() is None, log.read_text()
        yield environments


@pytest.mark.slow
def test_first_admin_signs_in_and_monitoring_works(compose, clickhouse, tmp_path):
    def execute(service, line):
        arguments = shlex.split(line.rpartition(" spanhouse ")[2].partition(">")[0])
        result = invoke_command(*arguments, **environments[service])
        assert result.returncode == 0, result.stderr
        return result.stdout.strip()

    with running_services(compose, clickhouse, tmp_path) as environments:
        query = environments["query"]["SPANHOUSE_HTTP"]
        assert http_request(query, "GET", "/api/v1/services")[0] == 401
        for line in (step("exec query"), "users invite alice"):
            session = set_password(query, execute("query", line), secrets.token_urlsafe())
            assert http_request(query, "GET", "/api/v1/users", headers=session)[0] == 200

        guide = (DEPLOY.parent / "docs/operate/monitoring.md").read_text()
        token = execute("query", re.search(r" spanhouse tokens add .*", guide)[0])
        for name, environment in environments.items():
            _, _, *health_check = compose["services"][name]["healthcheck"]["test"]
            subprocess.run([sys.executable, *health_check], env=environment, check=True)
            address = environment["SPANHOUSE_HTTP"]
            statuses = [http_request(address, "GET", path)[0] for path in ("/healthz", "/readyz", "/metrics")]
            assert statuses == [200, 200, 401]
            assert http_request(address, "GET", "/metrics", headers={"Authorization": f"Bearer {token}"})[0] == 200
