import subprocess

import kubernetes_validate
import yaml

from tests.deploy.conftest import DEPLOY
from tests.support.programs import require_program

KUBERNETES = DEPLOY / "kubernetes"
BASE, SINGLE_NODE, CLUSTER = KUBERNETES / "base", KUBERNETES / "overlays/single-node", KUBERNETES / "overlays/cluster"
OLDEST_VERSION, NEWEST_VERSION = "1.30", kubernetes_validate.latest_version()


def manifest_files(directory):
    """Return the files of a kustomization and its bases, in order."""
    kustomization = yaml.safe_load((directory / "kustomization.yaml").read_text())
    paths = [(directory / resource).resolve() for resource in kustomization.get("resources", [])]
    return [file for path in paths for file in (manifest_files(path) if path.is_dir() else [path])]


def load_manifests(directory):
    return [manifest for file in manifest_files(directory) for manifest in yaml.safe_load_all(file.read_text())]


def build_manifests(directory):
    command = [require_program("kubectl"), "kustomize", directory]
    result = subprocess.run(command, capture_output=True, text=True, check=True)
    return list(yaml.safe_load_all(result.stdout))


def workloads(manifests):
    return [manifest for manifest in manifests if manifest["kind"] in ("Deployment", "StatefulSet", "Job")]


def pod_templates(manifests):
    return {manifest["metadata"]["name"]: manifest["spec"]["template"] for manifest in workloads(manifests)}


def containers(manifests):
    for template in pod_templates(manifests).values():
        yield from template["spec"]["containers"]
