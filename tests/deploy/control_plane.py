"""A Kubernetes API server with etcd and the controllers, on loopback. It has no kubelet, so pods stay pending."""

import json
import os
import secrets
import subprocess
from contextlib import ExitStack, contextmanager

import trustme

from tests.deploy.conftest import ROOT
from tests.support.polling import eventually
from tests.support.ports import free_ports

# Kills the process group when the standard input is closed, so that nothing remains even if pytest is killed.
UNTIL_INPUT_ENDS = 'exec 3<&0; (read -r _ <&3; kill -KILL 0) & exec "$@"'
CONTROLLERS = "serviceaccount,statefulset,deployment,replicaset,job,daemonset,garbagecollector"


class ControlPlane:
    def __init__(self, directory, stack):
        self._directory, self._stack, self._processes = directory, stack, {}
        # No other variables, so that no program uses a proxy or a cluster of the user.
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "KUBECONFIG": f"{directory}/config"}

    def start(self, program, *flags):
        with (self._directory / f"{program}.log").open("w") as log:
            process = subprocess.Popen(
                ["sh", "-c", UNTIL_INPUT_ENDS, "sh", program, *flags],
                cwd=self._directory,
                env=self._environment,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self._processes[program] = self._stack.enter_context(process)

    def run(self, command):
        """Run a shell command in the root of the checkout, with the credentials of an admin."""
        for program, process in self._processes.items():
            assert process.poll() is None, (self._directory / f"{program}.log").read_text()[-3000:]
        return subprocess.run(command, shell=True, cwd=ROOT, env=self._environment, capture_output=True, text=True)

    def output(self, command):
        result = self.run(command)
        assert result.returncode == 0, f"{command}\n{result.stderr}"
        return result.stdout

    def objects(self, namespace, kind):
        """Return the objects of a kind by their names."""
        items = json.loads(self.output(f"kubectl -n {namespace} get {kind} -o json"))["items"]
        return {item["metadata"]["name"]: item for item in items}


@contextmanager
def running_control_plane(directory):
    etcd_url, peer_url, url = (f"127.0.0.1:{port}" for port in free_ports(3))
    _write_credentials(directory, f"https://{url}")
    with ExitStack() as stack:
        plane = ControlPlane(directory, stack)
        plane.start(
            "etcd",
            *("--data-dir=etcd", "--unsafe-no-fsync", f"--initial-cluster=default=http://{peer_url}"),
            *(f"--listen-client-urls=http://{etcd_url}", f"--advertise-client-urls=http://{etcd_url}"),
            *(f"--listen-peer-urls=http://{peer_url}", f"--initial-advertise-peer-urls=http://{peer_url}"),
        )
        # The API server and the controllers exit if they have to wait long for the program before them.
        eventually(lambda: plane.run(f"kubectl --server=http://{etcd_url} get --raw /health").returncode == 0)
        plane.start(
            "kube-apiserver",
            *(f"--etcd-servers=http://{etcd_url}", "--bind-address=127.0.0.1", f"--secure-port={url.split(':')[1]}"),
            *("--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"),
            *("--tls-cert-file=server.pem", "--tls-private-key-file=server.key", "--token-auth-file=tokens.csv"),
            *("--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16"),
            *(f"--service-account-issuer=https://{url}", "--service-account-key-file=server.key"),
            "--service-account-signing-key-file=server.key",
        )
        eventually(lambda: plane.run("kubectl get --raw /readyz").returncode == 0)
        plane.start(
            "kube-controller-manager",
            *("--kubeconfig=config", "--leader-elect=false", "--secure-port=0", f"--controllers={CONTROLLERS}"),
        )
        yield plane


def _write_credentials(directory, url):
    authority, token = trustme.CA(), secrets.token_hex(16)
    certificate = authority.issue_cert("127.0.0.1")
    authority.cert_pem.write_to_path(directory / "ca.pem")
    certificate.cert_chain_pems[0].write_to_path(directory / "server.pem")
    certificate.private_key_pem.write_to_path(directory / "server.key")
    (directory / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": "ca.pem"}}],
        "users": [{"name": "admin", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
        "current-context": "test",
    }
    (directory / "config").write_text(json.dumps(config))
