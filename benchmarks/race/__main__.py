"""Race Spanhouse against VictoriaTraces under the same steady load. A ratio below 1 means that Spanhouse is ahead.

    python -m benchmarks.race PATH_OF_VICTORIA_TRACES --rate 20000

Both run side by side with their defaults. After a warm-up, CPU time is measured without a reader, and then with one
that sends each of nine reads to both, in alternating order. Exit status 1: data was lost, or answers differ.
"""

import argparse
import json
import time
import urllib.request
from collections import defaultdict
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from statistics import median
from urllib.parse import urlencode

from benchmarks.load.sending import send
from benchmarks.load.steady import SERVICES, SteadyLoad
from benchmarks.processes import data_directory, wait_for
from benchmarks.race.peer import Peer, run_peer
from benchmarks.race.reads import Read, Reads
from benchmarks.reporting import environment, log_progress, markdown_table, write_result
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_store

_WARM_UP_SECONDS = 70
_PAUSE_SECONDS = 1.3
_CYCLE_SECONDS = 10

Runner = Spanhouse | Peer
Figures = dict[str, Sequence[float]]
"""The values of Spanhouse and of the peer, by the name of the figure."""


class Reader:
    """Sends one read after the other to both programs, and keeps their times in milliseconds."""

    def __init__(self, runners: Sequence[Runner], reads: Sequence[Read]) -> None:
        self._runners = runners
        self._turns = ((number % 2, read) for number in count() for read in reads)
        self.differences: list[str] = []
        self.times: defaultdict[str, list[list[float]]] = defaultdict(list)

    def send_next(self) -> None:
        is_reversed, read = next(self._turns)
        order = -1 if is_reversed else 1
        requests = list(zip(self._runners, read.create_paths(), strict=True))
        times, answers = zip(*[_get(*request) for request in requests[::order]][::order], strict=True)
        if not read.agree(*answers):
            self.differences.append(f"{read.name} ({len(answers[0]):,} and {len(answers[1]):,} bytes)")
        self.times[read.name].append(list(times))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path, help="the program of VictoriaTraces")
    parser.add_argument("--rate", type=int, default=20_000, help="spans per second")
    parser.add_argument("--seconds", type=int, default=180, help="of each measurement; the maps need at least 120")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    options = parser.parse_args()
    with data_directory() as directory:
        figures, differences = _race(options.program, directory, options.rate, options.seconds)
    rows = [
        (name, round(ours, 1), round(theirs, 1), round(ours / theirs, 2)) for name, (ours, theirs) in figures.items()
    ]
    print(markdown_table(("", "Spanhouse", "peer", "ratio"), rows))
    if options.save:
        write_result(options.save, {**environment(), "spans_per_second": options.rate, "rows": rows})
    if differences:
        raise SystemExit(f"the answers differ: {'; '.join(differences)}")


def _race(program: Path, directory: Path, rate: int, seconds: int) -> tuple[Figures, list[str]]:
    """Return the figures, and the reads whose answers differ."""
    load, reads = SteadyLoad(rate, rate * _CYCLE_SECONDS), Reads()
    # The programs stop first after an interruption, which also ends the senders.
    with ThreadPoolExecutor(2) as pool, ExitStack() as stack:
        ours = stack.enter_context(run_spanhouse("--self-tracing", directory=directory / "spanhouse"))
        peer = stack.enter_context(run_peer(program, directory / "peer"))
        start, duration = time.time_ns(), _WARM_UP_SECONDS + 2 * seconds
        streams = {"ours": (ours, reads.observe(load.requests(start))), "peer": (peer, load.requests(start))}
        senders = [
            pool.submit(send, target, requests, "HTTP", connections=SERVICES, seconds=duration)
            for target, requests in streams.values()
        ]
        log_progress(f"sending {rate:,} spans per second for {duration} s")
        time.sleep(_WARM_UP_SECONDS)
        reader = Reader((ours, peer), reads.list_all())
        figures = _measure((ours, peer), reader, seconds)
        sent, sent_to_peer = (sender.result() for sender in senders)
        if sent.rejections or sent_to_peer.rejections:
            raise SystemExit(f"requests were rejected: {sent.responses}, and by the peer: {sent_to_peer.responses}")
        peer_spans = sent_to_peer.acknowledged.spans
        wait_for(lambda: _count_spans(peer) == peer_spans, "the peer to store all spans", interval=2, timeout=90)
        ours.wait_until_stored()
    contents = read_store(ours.directory)
    if contents.fingerprint != sent.acknowledged:
        raise SystemExit(f"the stored spans {contents.fingerprint} differ from the sent ones {sent.acknowledged}")
    peer_bytes = sum(path.stat().st_size for path in (directory / "peer").rglob("*") if path.is_file())
    return figures | {"bytes of a span on disk": (contents.bytes_per_span, peer_bytes / peer_spans)}, reader.differences


def _measure(runners: Sequence[Runner], reader: Reader, seconds: int) -> Figures:
    memory = []

    def measure_cpu(step: Callable[[], None]) -> list[float]:
        start, before = time.monotonic(), [runner.tree.cpu_seconds for runner in runners]
        while (step_start := time.monotonic()) < start + seconds:
            step()
            memory.append([runner.tree.anonymous_memory >> 20 for runner in runners])
            time.sleep(max(0.0, step_start + _PAUSE_SECONDS - time.monotonic()))
        used = [runner.tree.cpu_seconds - earlier for runner, earlier in zip(runners, before, strict=True)]
        return [100 * cpu_seconds / (time.monotonic() - start) for cpu_seconds in used]

    return {
        "CPU time without a reader, % of a core": measure_cpu(lambda: None),
        "CPU time with a reader, % of a core": measure_cpu(reader.send_next),
        "anonymous memory, MB": _medians(memory),
        "resident memory at its peak, MB": [runner.tree.peak_memory >> 20 for runner in runners],
        **{f"{name}, ms": _medians(times) for name, times in reader.times.items()},
    }


def _count_spans(peer: Peer) -> int:
    query = urlencode({"query": "span_id:* | count() spans"})
    return int(json.loads(_get(peer, f"/select/logsql/query?{query}")[1])["spans"])


def _medians(pairs: Sequence[Sequence[float]]) -> list[float]:
    return [median(values) for values in zip(*pairs, strict=True)]


def _get(runner: Runner, path: str) -> tuple[float, bytes]:
    start = time.perf_counter()
    with urllib.request.urlopen(f"http://{runner.addresses['http']}{path}") as response:
        body = response.read()
    return (time.perf_counter() - start) * 1000, body


if __name__ == "__main__":
    main()
