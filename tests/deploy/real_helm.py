"""The Helm chart at a real API server. Pytest does not find this module: run `make test-deploy`."""

import base64
import json
import re
import secrets
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from spanhouse_agent.command.options import read_options

from tests.cli.readiness import is_ready
from tests.deploy.conftest import DEPLOY
from tests.deploy.control_plane import running_control_plane
from tests.deploy.environments import image_environment, set_password
from tests.deploy.real_kubernetes import NEEDS_RUNNING_PODS, NODE, list_volumes, wait_for_pods
from tests.support.command import http_request, invoke_command, running_command
from tests.support.polling import eventually
from tests.support.ports import free_ports

GUIDE = (DEPLOY / "helm" / "README.md").read_text()
EMBEDDED, EXISTING_SERVER, VALUES, AGENTS = GUIDE.split("\n## ")


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    with running_control_plane(tmp_path_factory.mktemp("plane")) as plane:
        yield plane


def install(plane, namespace, section):
    """Run the commands of a section in a restricted namespace."""
    plane.output(f"kubectl create namespace {namespace}")
    plane.output(f"kubectl label namespace {namespace} pod-security.kubernetes.io/enforce=restricted")
    for command in re.findall(r"^    (.* -n spanhouse .*)", section, re.MULTILINE):
        if not NEEDS_RUNNING_PODS.search(command):
            result = plane.run(command.replace("-n spanhouse", f"-n {namespace}"))
            assert (result.returncode, result.stderr) == (0, "")


def variables(pod):
    (container,) = pod["spec"]["containers"]
    return image_environment() | {entry["name"]: entry.get("value", "secret") for entry in container["env"]}


def options(environment):
    result = invoke_command("config", "--json", **environment)
    assert result.returncode == 0, result.stderr
    return {name: option["value"] for name, option in json.loads(result.stdout).items()}


def render(plane, flags):
    """Return the last object of each kind, without the API server, as tools for GitOps render them."""
    objects = yaml.safe_load_all(plane.output(f"helm template spanhouse deploy/helm {flags}"))
    return {item["kind"]: item for item in objects if item}


def commands_behind_services(plane, namespace):
    """Return the commands of the pods that each service selects, and check that they have its ports."""
    commands = {}
    for name, service in plane.objects(namespace, "services").items():
        selector = ",".join(map("=".join, service["spec"]["selector"].items()))
        for pod in plane.objects(namespace, f"pods -l {selector}").values():
            (container,) = pod["spec"]["containers"]
            ports = {port["name"]: port["containerPort"] for port in container["ports"]}
            assert all(ports[port["targetPort"]] == port["port"] for port in service["spec"]["ports"])
            commands.setdefault(name, []).extend(container["args"])
    return commands


def test_embedded_engine_requires_a_login_and_keeps_its_volume(plane, tmp_path):
    install(plane, "embedded", EMBEDDED)
    wait_for_pods(plane, "embedded", ["spanhouse-0"])
    services = commands_behind_services(plane, "embedded")
    assert services == {"spanhouse": ["up"], "spanhouse-otlp": ["up"], "spanhouse-pods": ["up"]}

    address = f"127.0.0.1:{free_ports(1)[0]}"
    environment = variables(plane.objects("embedded", "pods")["spanhouse-0"])
    environment |= {"SPANHOUSE_HTTP": address, "SPANHOUSE_DATA_DIR": str(tmp_path / "data")}
    environment |= dict.fromkeys(("SPANHOUSE_OTLP_GRPC", "SPANHOUSE_OTLP_HTTP"), "127.0.0.1:0")
    with running_command(tmp_path / "log", "up", **environment):
        eventually(lambda: is_ready(address))
        assert http_request(address, "GET", "/api/v1/services")[0] == 401
        link = invoke_command(*re.search(r" -- spanhouse (.*)", EMBEDDED)[1].split(), **environment).stdout.strip()
        session = set_password(address, link, secrets.token_urlsafe())
        status, body = http_request(address, "GET", "/api/v1/status", headers=session)
        assert (status, json.loads(body)["store"]["max_data_size"]) == (200, 12 << 30)
        assert json.loads(body)["receiving"]["public_otlp_url"] == "http://spanhouse-otlp.embedded.svc:4318"

    plane.output("helm uninstall spanhouse -n embedded")
    (claim,) = plane.objects("embedded", "persistentvolumeclaims").values()
    assert not {"ownerReferences", "deletionTimestamp"} & claim["metadata"].keys()


def test_existing_server_gets_collectors_and_query_services(plane):
    install(plane, "server", EXISTING_SERVER)
    wait_for_pods(plane, "server", ["spanhouse-collector-0", "spanhouse", "spanhouse"])

    services = commands_behind_services(plane, "server")
    assert services == {"spanhouse": ["query"] * 2, "spanhouse-otlp": ["collector"], "spanhouse-pods": ["collector"]}
    for pod in plane.objects("server", "pods").values():
        values = options(variables(pod))
        assert (values["access"], values["store"]) == ("required", "https://clickhouse.example.com:8443")


def run_hook(plane, namespace, component):
    """Do the work of a kubelet for the Job of an upgrade, as far as it runs kubectl. Return the other pods."""
    selector = f"pods -l app.kubernetes.io/component={component} --field-selector=status.phase=Pending"
    ((name, pod),) = eventually(lambda: plane.objects(namespace, selector)).items()
    (container,) = pod["spec"]["containers"]
    if container.get("command") == ["kubectl"]:
        account = f"--as=system:serviceaccount:{namespace}:{pod['spec']['serviceAccountName']}"
        plane.output(shlex.join(["kubectl", account, *container["args"]]))
    other_pods = plane.objects(namespace, "pods -l 'app.kubernetes.io/component in (collector,query)'")
    status = json.dumps({"status": {"phase": "Succeeded"}})
    plane.output(f"kubectl -n {namespace} patch pod {name} --subresource=status -p '{status}'")
    return other_pods


def test_upgrade_stops_the_pods_of_another_image_before_it_migrates(plane):
    def upgrade(values):
        command = f"helm upgrade spanhouse deploy/helm -n stop --reuse-values --set {values}"
        with ThreadPoolExecutor() as pool:
            result = pool.submit(plane.output, command)
            run_hook(plane, "stop", "stop")
            pods_during_migration = run_hook(plane, "stop", "migrate")
            result.result()
        return pods_during_migration

    pods = ["spanhouse-collector-0", "spanhouse", "spanhouse"]
    install(plane, "stop", EXISTING_SERVER.replace("helm install", "helm install --set options.store_replicated=true"))
    wait_for_pods(plane, "stop", pods)
    volumes = list_volumes(plane, "stop")

    assert len(upgrade("query.replicas=2")) == len(pods)
    assert upgrade("image.tag=next") == {}

    eventually(lambda: len(plane.objects("stop", "pods")) == len(pods))
    images = {pod["spec"]["containers"][0]["image"] for pod in plane.objects("stop", "pods").values()}
    assert images == {"images.example.com/spanhouse:next"}
    assert list_volumes(plane, "stop") == volumes


def test_upgrade_applies_options_files_and_the_ingress(plane, tmp_path):
    install(plane, "upgrade", EMBEDDED)
    (tmp_path / "values.yaml").write_text(re.search(r"```yaml\n(.*?)```", VALUES, re.DOTALL)[1])
    flags = f"--values {tmp_path}/values.yaml --set image.tag=next"
    plane.output(f"helm upgrade spanhouse deploy/helm -n upgrade {flags}")

    for name, content in plane.objects("upgrade", "secrets")["spanhouse-files"]["data"].items():
        (tmp_path / name).write_bytes(base64.b64decode(content))
    environment = variables(plane.objects("upgrade", "statefulsets")["spanhouse"]["spec"]["template"])
    values = options({name: value.replace("/etc/spanhouse", str(tmp_path)) for name, value in environment.items()})
    assert (values["access"], str(values["max_series"])) == ("required", "2000000")

    flags += " --set options.public_url=https://ops.example.com:8443/spanhouse/"
    plane.output(f"helm upgrade spanhouse deploy/helm -n upgrade {flags}")
    (rule,) = plane.objects("upgrade", "ingresses")["spanhouse"]["spec"]["rules"]
    assert (rule["host"], rule["http"]["paths"][0]["path"]) == ("ops.example.com", "/spanhouse")


def test_agents_are_off_by_default_and_report_to_their_release(plane, caplog):
    install(plane, "agents", EMBEDDED)
    assert plane.objects("agents", "daemonsets") == {}
    plane.output(f"echo '{json.dumps(NODE)}' | kubectl create -f -")

    label, upgrade = re.findall(r"^    (.*)", AGENTS, re.MULTILINE)
    plane.output(label.replace("namespace spanhouse", "namespace agents"))
    values = "agent.tokenSecret=sender,agent.options.save_checks=false,agent.options.spool_size=20000000"
    result = plane.run(f"{upgrade.replace('-n spanhouse', '-n agents')} --set {values}")
    assert (result.returncode, result.stderr) == (0, "")

    (pod,) = eventually(lambda: plane.objects("agents", "pods -l app.kubernetes.io/component=agent")).values()
    agent = read_options({}, variables(pod))
    assert caplog.messages == []
    assert (agent.location, agent.save_checks, agent.spool_size) == ("kubernetes", False, 20_000_000)
    assert agent.collectors == ("http://spanhouse-otlp.agents.svc:4318",)
    assert eventually(lambda: commands_behind_services(plane, "agents").get("spanhouse-otlp")) == ["up"]
    mounts = {mount["name"]: mount["mountPath"] for mount in pod["spec"]["containers"][0]["volumeMounts"]}
    assert mounts == {"data": str(agent.data_dir), "host": str(agent.host_root), "token": str(agent.key_file.parent)}


def test_ipv6_changes_the_hosts_but_not_the_ports(plane):
    values = options(variables(render(plane, "--set ipv6=true")["StatefulSet"]["spec"]["template"]))
    assert [values[name] for name in ("http", "otlp_grpc", "otlp_http")] == ["[::]:8080", "[::]:4317", "[::]:4318"]


@pytest.mark.parametrize(
    ("value", "limits"),
    [
        ("persistence.size=0.5Ti", ("off", "314572MiB")),
        ("persistence.size=100G", ("off", "57220MiB")),
        ("persistence.existingClaim=data", ("off", "60%")),
        ("options.max_data_size=1GiB", ("1GiB", "off")),
        ("options.max_data_size=off", ("off", "off")),
        ("clickhouse.url=http://clickhouse:8123", ("off", "off")),
    ],
)
def test_chart_sets_only_the_default_of_the_size_limit(plane, value, limits):
    values = options(variables(render(plane, f"--set {value}")["StatefulSet"]["spec"]["template"]))
    assert (values["max_data_size"], values["default_max_data_size"]) == limits


@pytest.mark.parametrize(
    ("flags", "endpoint"),
    [
        ("", "http://spanhouse-otlp:4318"),
        ("--set options.self_metrics_endpoint=http://other:4318", "http://other:4318"),
        ("--set options.self_tracing_endpoint=http://other:4318", None),
    ],
)
def test_query_services_send_their_metrics_to_the_release(plane, flags, endpoint):
    workload = render(plane, f"--set clickhouse.url=http://clickhouse:8123 {flags}")["Deployment"]
    assert variables(workload["spec"]["template"]).get("SPANHOUSE_SELF_METRICS_ENDPOINT") == endpoint


def test_usual_values_apply(plane, tmp_path):
    values = {
        "fullnameOverride": "traces",
        "image": {"tag": 20260101},
        "persistence": {"existingClaim": "old-data"},
        "priorityClassName": "high",
        "service": {"type": "NodePort", "otlp": {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"]}},
        "serviceAccount": {"create": True, "annotations": {"team": "ops"}},
    }
    (tmp_path / "values.yaml").write_text(yaml.safe_dump(values))
    plane.output("kubectl create priorityclass high --value=1000")

    notes = plane.output(f"helm install spanhouse deploy/helm -n usual --create-namespace -f {tmp_path}/values.yaml")

    assert "sender_access=required" in notes
    pod = eventually(lambda: plane.objects("usual", "pods").get("traces-0"))["spec"]
    assert (pod["serviceAccountName"], pod["priority"]) == ("traces", 1000)
    assert pod["containers"][0]["image"] == "spanhouse:20260101"
    assert {"name": "data", "persistentVolumeClaim": {"claimName": "old-data"}} in pod["volumes"]
    assert plane.objects("usual", "persistentvolumeclaims") == {}
    services = {name: service["spec"] for name, service in plane.objects("usual", "services").items()}
    types = {name: service["type"] for name, service in services.items()}
    assert types == {"traces": "NodePort", "traces-otlp": "LoadBalancer", "traces-pods": "ClusterIP"}
    assert services["traces-otlp"]["loadBalancerSourceRanges"] == ["10.0.0.0/8"]


def test_values_that_an_upgrade_reuses_from_an_older_chart_suffice(plane):
    missing = "service serviceAccount priorityClassName nameOverride fullnameOverride persistence.existingClaim"
    assert render(plane, " ".join(f"--set {name}=null" for name in missing.split())) == render(plane, "")


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        ("persistance.size=1Gi", "persistance"),
        ("options.store=http://clickhouse:8123", "use the values in `clickhouse`"),
        ("options.data_dir=/data", "options.data_dir cannot be set"),
        ("options.http=[::]:8080", "set `ipv6: true`"),
        ("collector.replicas=2", "only one process"),
        ("collector.replicas=2,clickhouse.url=http://a,persistence.existingClaim=a", "each needs its own volume"),
        ("clickhouse.passwordSecret=clickhouse", "clickhouse.url is not"),
        ("persistence.size=20GB", "not match pattern"),
        ("options.public_url=ops.example.com/spanhouse", "not match pattern"),
        ("agent.enable=true", "enable"),
        ("agent.enabled=true,agent.options.host_name=a", "agent.options.host_name cannot be set"),
        ("agent.enabled=true,agent.options.key_file=a,agent.tokenSecret=b", "set either"),
        ("ingress.enabled=true", "needs options.public_url"),
    ],
)
def test_wrong_value_is_rejected(plane, value, cause):
    result = plane.run(f"helm template spanhouse deploy/helm --set {value}")
    assert result.returncode != 0
    assert cause in result.stderr


def test_any_release_name_gives_valid_objects(plane):
    objects = f"helm template 1.{'a' * 51} deploy/helm --set clickhouse.url=http://clickhouse:8123"
    assert "service/spanhouse-1-a" in plane.output(f"{objects} | kubectl apply --dry-run=server -f -")
