import json
import re
import tomllib

import pytest

from tests.deploy.conftest import DEPLOY, ROOT

HEALTH_CHECK = ["python", "-Im", "spanhouse_cli.health_check"]


@pytest.fixture(scope="module")
def instructions():
    """Return the instructions of the Containerfile as pairs of keyword and arguments."""
    text = re.sub(r"^#.*\n", "", (DEPLOY / "Containerfile").read_text(), flags=re.MULTILINE).replace("\\\n", " ")
    return [(line.split()[0], " ".join(line.split()[1:])) for line in text.splitlines() if line.strip()]


def last_arguments(instructions, keyword):
    return [arguments for name, arguments in instructions if name == keyword][-1]


def test_copied_files_exist_and_are_in_the_build_context(instructions):
    context = re.findall(r"^!(\S+)$", (ROOT / ".dockerignore").read_text(), re.MULTILINE)
    sources = [
        source
        for name, arguments in instructions
        if name == "COPY" and not arguments.startswith("--from")
        for source in arguments.split()[:-1]
    ]
    assert [source for source in sources if not (ROOT / source).exists()] == []
    assert set(sources) == set(context)


def test_all_sources_of_the_wheel_are_copied(instructions):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    packages = project["tool"]["hatch"]["build"]["targets"]["wheel"]["packages"]
    required = {package.split("/")[0] for package in packages}
    required |= {"pyproject.toml", project["project"]["readme"], *project["project"]["license-files"]}
    assert required <= {
        source for name, arguments in instructions if name == "COPY" for source in arguments.split()[:-1]
    }


def test_packages_are_installed_with_hashes(instructions):
    commands = [
        command
        for name, arguments in instructions
        if name == "RUN"
        for command in arguments.split("&&")
        if "pip" in command and " install" in command
    ]
    assert commands
    assert [command for command in commands if "--require-hashes" not in command and "--no-deps" not in command] == []


def test_image_and_pods_run_as_the_same_non_root_user(instructions):
    user = last_arguments(instructions, "USER")
    assert re.fullmatch(r"[1-9]\d*:[1-9]\d*", user), user
    manifests = "".join(path.read_text() for path in (DEPLOY / "kubernetes/base").glob("*.yaml"))
    assert set(re.findall(r"runAsUser: (\d+)", manifests)) == {user.split(":")[0]}


def test_default_command_is_up_with_a_healthcheck(instructions):
    assert last_arguments(instructions, "ENTRYPOINT") == '["spanhouse"]'
    assert last_arguments(instructions, "CMD") == '["up"]'
    assert last_arguments(instructions, "HEALTHCHECK").endswith(f"CMD {json.dumps(HEALTH_CHECK)}")


@pytest.mark.parametrize("name", ["Containerfile", "README.md"])
def test_documented_build_keeps_the_healthcheck(name):
    (command,) = re.findall(r"podman build .*", (DEPLOY / name).read_text())
    assert "--format docker" in command


def test_base_image_has_a_supported_python(instructions):
    _, image = instructions[0]
    version = (DEPLOY.parent / ".python-version").read_text().strip()
    assert image.startswith(f"PYTHON_IMAGE=docker.io/library/python:{version}-slim-")


def test_images_of_other_projects_name_their_registry():
    text = "".join(path.read_text() for path in (DEPLOY / "Containerfile", *DEPLOY.rglob("*.yaml")))
    images = set(re.findall(r"(?:image: |_IMAGE=)([^\s:{]+)", text)) - {"spanhouse"}
    assert images
    assert [image for image in images if not image.startswith("docker.io/")] == []


def test_compose_and_kubernetes_use_the_current_version():
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    assert f"image: spanhouse:{version}\n" in (DEPLOY / "compose.yaml").read_text()
    assert f"newTag: {version}\n" in (DEPLOY / "kubernetes/base/kustomization.yaml").read_text()
    assert f"version: {version}\nappVersion: {version}\n" in (DEPLOY / "helm/Chart.yaml").read_text()
