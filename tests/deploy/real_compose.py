"""The Compose file as Docker Compose reads it. Pytest does not find this module: run `make test-deploy`."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.deploy.conftest import DEPLOY
from tests.deploy.environments import SERVICES, write_env_file


@pytest.fixture
def checkout(tmp_path):
    shutil.copytree(DEPLOY, tmp_path / "deploy", ignore=shutil.ignore_patterns(".env", "secrets"))
    return tmp_path


def read_config(checkout, file="deploy/compose.yaml"):
    """Run Compose without the Docker daemon and the settings of the user."""
    command = ["docker-compose", "-f", file, "config", "--format=json"]
    environment = {"PATH": os.environ["PATH"], "HOME": str(checkout), "DOCKER_HOST": f"unix://{checkout}/none"}
    return subprocess.run(command, cwd=checkout, env=environment, capture_output=True, text=True)


def test_password_is_required(checkout):
    result = read_config(checkout)
    assert result.returncode != 0
    assert "set a password" in result.stderr


def test_access_is_not_set_unless_the_env_file_has_it(checkout):
    (checkout / "deploy/.env").write_text("SPANHOUSE_STORE_PASSWORD=old\n")
    services = json.loads(read_config(checkout).stdout)["services"]
    assert [services[name]["environment"].get("SPANHOUSE_ACCESS") for name in SERVICES] == [None, None]


def test_first_command_of_the_readme_completes_the_configuration(checkout):
    password = write_env_file(checkout)["SPANHOUSE_STORE_PASSWORD"]

    result = read_config(checkout)

    assert (result.returncode, result.stderr) == (0, "")
    services = json.loads(result.stdout)["services"]
    assert services["clickhouse"]["environment"]["CLICKHOUSE_PASSWORD"] == password
    for name in SERVICES:
        environment = services[name]["environment"]
        assert environment["SPANHOUSE_STORE_PASSWORD"] == password
    assert [name for name, service in services.items() if "build" in service] == ["collector"]
    # Docker would mount an empty directory in place of a missing file.
    (bind_mount,) = (volume for volume in services["clickhouse"]["volumes"] if volume["type"] == "bind")
    assert Path(bind_mount["source"]).is_file()


def test_script_creates_the_secrets_of_the_failover_group(checkout):
    subprocess.run([checkout / "deploy/failover/create-secrets.sh"], check=True)

    result = read_config(checkout, "deploy/failover/compose.yaml")

    assert (result.returncode, result.stderr) == (0, "")
    config = json.loads(result.stdout)
    assert [Path(secret["file"]).is_file() for secret in config["secrets"].values()] == [True] * 3
    assert [secret["target"] for secret in config["services"]["agent-east"]["secrets"]] == ["/run/secrets/cert.pem"]
