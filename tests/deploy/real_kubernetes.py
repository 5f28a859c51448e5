"""The commands of the guides at a real API server. Pytest does not find this module: run `make test-deploy`."""

import json
import re

import pytest

from tests.deploy.conftest import DEPLOY, ROOT
from tests.deploy.control_plane import running_control_plane
from tests.support.polling import eventually

README, AGENT_GUIDE = (DEPLOY / "README.md").read_text(), (ROOT / "docs/guides/agent.md").read_text()
NEEDS_RUNNING_PODS = re.compile(r" (exec|port-forward|rollout status|wait) ")
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node", "labels": {"kubernetes.io/os": "linux"}}}
SERVERS = [f"clickhouse-{shard}-{index}" for shard in ("01", "02") for index in range(2)]
FIRST_STEP = [*SERVERS, "keeper-0", "keeper-1", "keeper-2", "migrate"]


@pytest.fixture
def plane(tmp_path):
    with running_control_plane(tmp_path) as plane:
        yield plane


def commands(guide, heading):
    """Return the commands in a section that need no running pod. `apply` also fails for warnings of the server."""
    section = guide.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    lines = [
        line for line in re.findall(r"^    (kubectl .*)", section, re.MULTILINE) if not NEEDS_RUNNING_PODS.search(line)
    ]
    return [line.replace(" apply ", " apply --warnings-as-errors --validate=strict ") for line in lines]


def wait_for_pods(plane, namespace, names):
    """Wait for pods with these names, without their random parts. Fail if admission rejects a pod."""

    def exist():
        # Admission accepts a workload whose pods it rejects later. The service account comes just after its namespace.
        failures = [
            event["message"]
            for event in plane.objects(namespace, "events --field-selector=reason=FailedCreate").values()
            if 'serviceaccount "default" not found' not in event["message"]
        ]
        assert failures == []
        pods = plane.objects(namespace, "pods")
        return len(pods) >= len(names) and pods

    pods = eventually(exist)
    assert sorted(re.sub(r"(-\w{5,})+$", "", name) for name in pods) == sorted(names)
    assert_references_exist(plane, namespace, pods)


def assert_references_exist(plane, namespace, pods):
    """Check what only a kubelet would: the config maps, secrets and their keys that the pods use."""
    config_maps, secrets = plane.objects(namespace, "configmaps"), plane.objects(namespace, "secrets")
    for pod in pods.values():
        volumes = {volume["name"]: volume["configMap"] for volume in pod["spec"]["volumes"] if "configMap" in volume}
        assert {volume["name"] for volume in volumes.values()} <= config_maps.keys()
        for container in pod["spec"]["containers"]:
            assert {source["configMapRef"]["name"] for source in container.get("envFrom", [])} <= config_maps.keys()
            for mount in container["volumeMounts"]:
                if "subPath" in mount:
                    assert mount["subPath"] in config_maps[volumes[mount["name"]]["name"]]["data"]
            for variable in container["env"]:
                reference = variable.get("valueFrom", {}).get("secretKeyRef")
                if reference and not reference.get("optional"):
                    assert reference["key"] in secrets[reference["name"]]["data"]


def list_volumes(plane, namespace):
    claims = [claim["metadata"] for claim in plane.objects(namespace, "persistentvolumeclaims").values()]
    return {claim["uid"] for claim in claims if "deletionTimestamp" not in claim}


def assert_pod_security_is_enforced(plane):
    result = plane.run("kubectl -n spanhouse run unrestricted --image=test --dry-run=server")
    assert 'violates PodSecurity "restricted' in result.stderr
    assert result.returncode != 0


def test_single_node_and_agents_get_their_pods(plane):
    *preparation, apply, stop = commands(README, "Kubernetes")
    for command in (*preparation, apply):
        plane.output(command)
    wait_for_pods(plane, "spanhouse", ["clickhouse-0", "collector-0", "query", "query"])
    volumes = list_volumes(plane, "spanhouse")

    plane.output(stop)
    assert plane.objects("spanhouse", "pods").keys() == {"clickhouse-0"}
    plane.output(apply)
    wait_for_pods(plane, "spanhouse", ["clickhouse-0", "collector-0", "query", "query"])
    assert list_volumes(plane, "spanhouse") == volumes
    assert_pod_security_is_enforced(plane)

    plane.output(f"echo '{json.dumps(NODE)}' | kubectl create -f -")
    for command in commands(AGENT_GUIDE, "Kubernetes"):
        plane.output(command)
    wait_for_pods(plane, "spanhouse-agents", ["agent"])

    for command in commands(README, "Login"):
        plane.output(command)


def test_cluster_gets_its_pods_in_two_steps(plane):
    create_secret, delete_job, apply_servers, apply_all = commands(README, "Cluster")
    preparation = [command for command in commands(README, "Kubernetes") if " create " in command]

    for command in (*preparation, create_secret, delete_job, apply_servers):
        plane.output(command)
    wait_for_pods(plane, "spanhouse", FIRST_STEP)
    plane.output(apply_all)
    wait_for_pods(plane, "spanhouse", [*FIRST_STEP, "query", "query", "collector-0", "collector-1", "collector-2"])
    assert_pod_security_is_enforced(plane)
