"""A network namespace for one run, in which it may create hosts and drop packets. Needs `unshare`, `ip` and `nft`."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterable

_IN_NAMESPACE = "BENCHMARK_IN_NAMESPACE"


def enter_namespace(module: str) -> None:
    """Run the program again in a network namespace that has only a loopback interface, unless it is in one."""
    if os.environ.get(_IN_NAMESPACE) != str(os.getpid()):
        command = ["unshare", "-rn", sys.executable, "-m", module, *sys.argv[1:]]
        os.execvpe(command[0], command, {**os.environ, _IN_NAMESPACE: str(os.getpid())})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def filter_packets(rules: Iterable[str]) -> None:
    """Replace the rules of nftables for incoming packets."""
    chain = f"chain input {{ type filter hook input priority 0; {''.join(f'{rule};' for rule in rules)} }}"
    script = f"add table ip run\nflush table ip run\ntable ip run {{ {chain}; }}\n"
    subprocess.run(["nft", "-f", "-"], input=script.encode(), check=True)
