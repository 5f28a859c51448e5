"""Run VictoriaTraces with its defaults, and with its task for the service map."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from benchmarks.processes import ProcessTree, stop, wait_for


@dataclass(frozen=True)
class Peer:
    """A running VictoriaTraces. addresses: as those of Spanhouse."""

    tree: ProcessTree
    addresses: dict[str, str]


@contextmanager
def run_peer(program: Path, directory: Path) -> Iterator[Peer]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        host, port = probe.getsockname()

    def is_listening() -> bool:
        with socket.socket() as client:
            return client.connect_ex((host, port)) == 0

    options = [f"-httpListenAddr={host}:{port}", f"-storageDataPath={directory}", "-servicegraph.enableTask"]
    options += ["-http.connTimeout=0", "-loggerLevel=ERROR"]  # the senders do not connect again
    process = subprocess.Popen([program, *options], stdout=subprocess.DEVNULL)
    try:
        wait_for(is_listening, "the peer to start", interval=0.1, process=process)
        addresses = {"http": f"{host}:{port}", "otlp_http": f"{host}:{port}/insert/opentelemetry"}
        yield Peer(ProcessTree(process.pid), addresses)
    finally:
        stop(process)
