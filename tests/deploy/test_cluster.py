"""The overlay with a ClickHouse cluster: its objects, its configuration files and the steps of deploy/README.md."""

import json
import re
import shutil
from xml.etree import ElementTree

import pytest
from spanhouse_cli.commands.migrate import migrate
from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.engine.server import MIN_CLUSTER_VERSION

from tests.deploy.conftest import DEPLOY
from tests.deploy.manifests import (
    CLUSTER,
    KUBERNETES,
    build_manifests,
    containers,
    pod_templates,
    workloads,
)
from tests.support.command import invoke_command

pytestmark = pytest.mark.slow

README = (DEPLOY / "README.md").read_text()
SHARDS = ["clickhouse-01", "clickhouse-02"]
SERVER, USERS, KEEPER = (
    ElementTree.parse(CLUSTER / f"config/{name}.xml").getroot() for name in ("server", "users", "keeper")
)


@pytest.fixture(scope="module")
def manifests():
    return build_manifests(CLUSTER)


def of_kind(manifests, kind):
    return {manifest["metadata"]["name"]: manifest for manifest in manifests if manifest["kind"] == kind}


def container_of(manifests, workload):
    (container,) = pod_templates(manifests)[workload]["spec"]["containers"]
    return container


def ports_of(manifests, workload):
    return {port["name"]: port["containerPort"] for port in container_of(manifests, workload)["ports"]}


def selected_by(manifests, selector):
    """Return the names of the workloads whose pods match a selector."""
    labels = selector.get("matchLabels", selector).items()
    templates = pod_templates(manifests).items()
    return sorted(name for name, template in templates if labels <= template["metadata"]["labels"].items())


def hosts_of(manifests, workload):
    """Return the DNS names of the pods of a StatefulSet."""
    spec = of_kind(manifests, "StatefulSet")[workload]["spec"]
    return [f"{workload}-{index}.{spec['serviceName']}" for index in range(spec["replicas"])]


def pod_environment(manifests, workload, index=0):
    """Return the variables that Kubernetes sets in a pod. The value of a secret is its name and key."""
    container = container_of(manifests, workload)
    labels = pod_templates(manifests)[workload]["metadata"]["labels"] | {"apps.kubernetes.io/pod-index": str(index)}
    fields = {f"metadata.labels['{name}']": value for name, value in labels.items()}
    fields["metadata.name"] = f"{workload}-{index}"
    variables = {}
    for source in container.get("envFrom", []):
        variables |= of_kind(manifests, "ConfigMap")[source["configMapRef"]["name"]]["data"]
    for entry in container["env"]:
        match entry:
            case {"valueFrom": {"secretKeyRef": {"optional": True}}}:
                continue
            case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
                variables[entry["name"]] = f"{name}/{key}"
            case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
                variables[entry["name"]] = fields[path]
            case _:
                variables[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], entry["value"])
    return variables


def setting(config, path, environment):
    element = config.find(path)
    return environment[element.get("from_env")] if "from_env" in element.attrib else element.text


def test_job_accepts_its_flags_and_names_every_server(manifests):
    command, *flags = container_of(manifests, "migrate")["args"]
    assert command == migrate.name
    urls = migrate.make_context(command, flags).params["store"]
    servers = [(host, shard) for shard in SHARDS for host in hosts_of(manifests, shard)]
    assert list(urls) == [f"http://{host}:{ports_of(manifests, shard)['http']}" for host, shard in servers]


@pytest.mark.parametrize("workload", ["migrate", "collector", "query"])
def test_options_are_valid_and_match_the_user_of_the_servers(manifests, workload):
    environment, server = pod_environment(manifests, workload), pod_environment(manifests, SHARDS[0])
    result = invoke_command("config", "--json", **environment)
    assert result.returncode == 0, result.stderr
    origins = {option["origin"] for option in json.loads(result.stdout).values()}
    assert {name for name in environment if name.startswith("SPANHOUSE_")} <= origins
    assert environment["SPANHOUSE_STORE_REPLICATED"] == "true"
    user, password = environment["SPANHOUSE_STORE_USER"], environment["SPANHOUSE_STORE_PASSWORD"]
    assert setting(USERS, f"users/{user}/password", server) == password
    assert (server["CLICKHOUSE_USER"], server["CLICKHOUSE_PASSWORD"]) == (user, password)
    assert setting(SERVER, "named_collections/spanhouse/cluster_username", server) == user
    assert setting(SERVER, "named_collections/spanhouse/cluster_password", server) == password


def test_servers_have_their_own_macros_and_announce_their_dns_names(manifests):
    macros = []
    for shard in SHARDS:
        for index, host in enumerate(hosts_of(manifests, shard)):
            environment = pod_environment(manifests, shard, index)
            assert setting(SERVER, "interserver_http_host", environment) == host
            macros.append([setting(SERVER, f"macros/{name}", environment) for name in ("cluster", "shard", "replica")])
    assert macros == [
        ["spanhouse", shard, f"clickhouse-{shard}-{index}"] for shard in ("01", "02") for index in range(2)
    ]


def test_keepers_and_servers_list_all_members(manifests):
    hosts, ports = hosts_of(manifests, "keeper"), ports_of(manifests, "keeper")
    ids = [setting(KEEPER, "keeper_server/server_id", pod_environment(manifests, "keeper", n)) for n in range(3)]
    members = [[field.text for field in member] for member in KEEPER.findall("*/raft_configuration/server")]
    assert members == [[number, host, str(ports["raft"])] for number, host in zip(ids, hosts, strict=True)]
    nodes = [[field.text for field in node] for node in SERVER.findall("zookeeper/node")]
    assert nodes == [[host, str(ports["client"])] for host in hosts]
    assert int(KEEPER.findtext("keeper_server/tcp_port")) == ports["client"]
    assert int(KEEPER.findtext("keeper_server/http_control/port")) == ports["http"]


def test_only_servers_and_members_reach_keeper(manifests):
    policy = of_kind(manifests, "NetworkPolicy")["keeper"]["spec"]
    assert selected_by(manifests, policy["podSelector"]) == ["keeper"]
    clients = {
        port["port"]: [name for peer in rule["from"] for name in selected_by(manifests, peer["podSelector"])]
        for rule in policy["ingress"]
        for port in rule["ports"]
    }
    assert clients == {"client": SHARDS, "raft": ["keeper"]}


def test_secrets_are_those_of_the_readme(manifests):
    documented = {
        f"{secret}/{key}"
        for secret, flags in re.findall(r"create secret generic (\S+)(.*)", README)
        for key in re.findall(r"--from-literal=(\w+)=", flags)
    }
    documented |= {"/".join(match) for match in re.findall(r'patch secret (\S+) .*"stringData": {"(\w+)"', README)}
    sources = [entry.get("valueFrom", {}) for container in containers(manifests) for entry in container["env"]]
    used = {"{name}/{key}".format(**source["secretKeyRef"]) for source in sources if "secretKeyRef" in source}
    assert used == documented
    server = pod_environment(manifests, SHARDS[0])
    for path in ("named_collections/spanhouse/cluster_secret", "interserver_http_credentials/password"):
        assert setting(SERVER, path, server) in documented


def test_mounted_volumes_and_files_exist(manifests):
    for workload in workloads(manifests):
        pod = workload["spec"]["template"]["spec"]
        volumes = {claim["metadata"]["name"]: {} for claim in workload["spec"].get("volumeClaimTemplates", [])}
        for volume in pod["volumes"]:
            config_map = volume.get("configMap")
            volumes[volume["name"]] = of_kind(manifests, "ConfigMap")[config_map["name"]]["data"] if config_map else {}
        mounts = pod["containers"][0]["volumeMounts"]
        assert {mount["name"] for mount in mounts} == volumes.keys()
        assert all(mount["subPath"] in volumes[mount["name"]] for mount in mounts if "subPath" in mount)


def test_clients_only_reach_ready_servers_but_members_find_each_other_before(manifests):
    services = {name: service["spec"] for name, service in of_kind(manifests, "Service").items()}
    early = {
        name: selected_by(manifests, spec["selector"])
        for name, spec in services.items()
        if spec.get("publishNotReadyAddresses")
    }
    assert early == {"clickhouse-pods": SHARDS, "keeper-pods": ["keeper"]}
    for name in (*SHARDS, "keeper"):
        spec = of_kind(manifests, "StatefulSet")[name]["spec"]
        assert (services[spec["serviceName"]]["clusterIP"], spec["podManagementPolicy"]) == ("None", "Parallel")
    assert pod_environment(manifests, "collector")["SPANHOUSE_STORE"] == "http://clickhouse:8123"
    assert selected_by(manifests, services["clickhouse"]["selector"]) == SHARDS
    for spec in services.values():
        for workload in selected_by(manifests, spec["selector"]):
            ports = ports_of(manifests, workload)
            assert all(ports[port["targetPort"]] == port["port"] for port in spec["ports"])


def test_readiness_of_a_server_checks_both_databases_and_is_recorded_on_its_volume(manifests):
    container = container_of(manifests, SHARDS[0])
    mounts = {mount.get("subPath", mount["name"]): mount["mountPath"] for mount in container["volumeMounts"]}
    _, script, record = container["readinessProbe"]["exec"]["command"]
    assert (script, record.rpartition("/")[0]) == (mounts["ready.sh"], mounts["data"])
    layout = Layout(pod_environment(manifests, "migrate")["SPANHOUSE_STORE_DATABASE"], is_cluster=True)
    assert f"IN ('{layout.database}', '{layout.shard_database}')" in (CLUSTER / "config/ready.sh").read_text()


def test_each_group_of_pods_has_its_own_budget_and_is_spread_over_nodes_and_zones(manifests):
    budgets = of_kind(manifests, "PodDisruptionBudget")
    assert budgets.keys() == pod_templates(manifests).keys() - {"migrate"}
    for name, budget in budgets.items():
        pod = pod_templates(manifests)[name]["spec"]
        apart = pod.get("affinity", {}).get("podAntiAffinity", {}).get("requiredDuringSchedulingIgnoredDuringExecution")
        assert bool(apart) == (name in (*SHARDS, "keeper"))
        rules = [*pod["topologySpreadConstraints"], *(apart or [])]
        assert {rule["topologyKey"] for rule in rules} == {"kubernetes.io/hostname", "topology.kubernetes.io/zone"}
        for selector in (budget["spec"]["selector"], *(rule["labelSelector"] for rule in rules)):
            assert selected_by(manifests, selector) == [name]


def test_images_have_one_version_that_supports_clusters(manifests):
    images = {container["image"] for container in containers(manifests)}
    tags = dict(image.split(":") for image in images)
    assert len(images) == len(tags) == 3
    assert tags["docker.io/clickhouse/clickhouse-keeper"] == tags["docker.io/clickhouse/clickhouse-server"]
    assert tuple(map(int, tags["docker.io/clickhouse/clickhouse-server"].split("."))) >= MIN_CLUSTER_VERSION


def test_first_step_of_the_readme_applies_all_but_collectors_and_query_services(manifests):
    label, values = re.search(r"kubectl apply .* -l '(\S+) notin \((.*)\)'", README).groups()
    later = [each for each in workloads(manifests) if each["metadata"]["labels"].get(label) in values.split(",")]
    assert sorted(each["metadata"]["name"] for each in later) == ["collector", "query"]


def test_copy_of_a_shard_adds_its_servers_and_budget_and_changes_nothing_else(manifests, tmp_path):
    overlay = shutil.copytree(KUBERNETES, tmp_path / "kubernetes") / "overlays/cluster"
    shard = shutil.copytree(overlay / "shards/02", overlay / "shards/03") / "kustomization.yaml"
    shard.write_text(shard.read_text().replace("02", "03"))
    kustomization = overlay / "kustomization.yaml"
    kustomization.write_text(kustomization.read_text().replace("- shards/02\n", "- shards/02\n- shards/03\n"))
    grown = build_manifests(overlay)
    added = {(each["kind"], each["metadata"]["name"]) for each in grown if each not in manifests}
    assert added == {("StatefulSet", "clickhouse-03"), ("PodDisruptionBudget", "clickhouse-03")}
    assert setting(SERVER, "macros/shard", pod_environment(grown, "clickhouse-03")) == "03"
