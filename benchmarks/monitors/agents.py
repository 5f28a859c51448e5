"""Many simulated agents against `spanhouse up`: python -m benchmarks.monitors.agents --agents 5000 --seconds 1800

Each agent keeps two connections, as a real one does. In every interval it sends a report of the largest size, with the
results of watching three peers, and asks for its checks. It runs none of them.
"""

from __future__ import annotations

import argparse
import asyncio
import gzip
import json
import random
import re
import resource
import struct
import time
from collections import Counter
from collections.abc import Mapping
from statistics import median
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import urlopen

from spanhouse_agent.command.reports import CHECKS, UPTIME
from spanhouse_agent.delivery.encoding import encode_points
from spanhouse_agent.scrapers.host import SCRAPERS, HostScrapers
from spanhouse_agent.telemetry import Metric, Point

from benchmarks.processes import data_directory
from benchmarks.reporting import compare_with_goals, environment, log_progress, result_path, write_result
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse

_GOALS = {"refused_requests": 0, "slowest_query_seconds": 10, "cores": 1, "memory_growth_megabytes": 100}
_POINTS, _PEERS, _REGIONS, _ZONES = 100, 3, 5, 20
_CAPABILITIES = "http,ping,tcp"
_SAMPLE_SECONDS, _TIMEOUT = 5, 30
_CHECKS_FILE = {
    "checks": {f"check-{number}": {"tcp": f"127.0.0.1:{number + 1}"} for number in range(100)},
    "peers": {"watchers": _PEERS},
}
# Encoding every report would cost as much as receiving it. These placeholders are replaced in the encoded bytes.
_START, _AT = 0x0102030405060708, 0x0203040506070809
_TEMPLATES = 16


def _agent_id(number: int) -> str:
    return f"agent-{number:030}"


def _encode_templates(interval: int) -> list[bytes]:
    """Return reports with this machine's metrics, filled up with others, and with random values."""
    scrapers = HostScrapers(SCRAPERS)
    scrapers.scrape(_START)
    time.sleep(0.1)
    points = [*scrapers.scrape(_AT), Point(UPTIME, _AT, 1), Point(CHECKS, _AT, 1, {"version": "1", "collector": "a"})]
    for peer in range(_PEERS):
        attributes = {"peer.id": f"<peer{peer}>".ljust(36), "check.location": "<zone>"}
        points += [Point(Metric(f"probe.peer.{name}", "", ""), _AT, 1, attributes) for name in ("success", "duration")]
    for number in range(_POINTS - len(points)):
        points.append(Point(Metric(f"plugin.metric{number // 10}", "By", "Filler"), _AT, 1e6, {"series": number % 10}))
    agent: dict[str, str | int] = {
        "service.name": "spanhouse-agent",
        "service.instance.id": _agent_id(0),
        "host.name": _agent_id(0),
        "cloud.region": "<r>",
        "cloud.availability_zone": "<zone>",
        "spanhouse.agent.location": "<zone>",
        "spanhouse.agent.address": "127.0.0.1",
        "spanhouse.agent.capabilities": _CAPABILITIES,
        "spanhouse.agent.interval": interval * 1000,
    }
    generator = random.Random(0)

    def vary(point: Point) -> Point:
        return Point(point.metric, _AT, (point.value or 0) * generator.uniform(0.5, 0.9), point.attributes, point.start)

    return [encode_points(agent, [vary(point) for point in points]).body for _ in range(_TEMPLATES)]


class _Connection:
    """An HTTP connection that does as little as possible. It is opened again after an error."""

    def __init__(self, address: str, outcomes: Counter[str]) -> None:
        self._address = address
        self._outcomes = outcomes
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def request(self, line: str, headers: str, body: bytes = b"") -> Mapping[str, str]:
        """Count the status or the error, and return the headers of the response."""
        try:
            async with asyncio.timeout(_TIMEOUT):
                host, _, port = self._address.rpartition(":")
                reader, writer = self._streams = self._streams or await asyncio.open_connection(host, int(port))
                head = f"{line} HTTP/1.1\r\nhost: {self._address}\r\ncontent-length: {len(body)}\r\n{headers}\r\n"
                writer.write(head.encode() + body)
                status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
                fields = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}
                await reader.readexactly(int(fields.get("content-length", 0)))
        except (OSError, EOFError) as error:
            self._outcomes[type(error).__name__] += 1
            self.close()
            return {}
        self._outcomes[status.split()[1]] += 1
        return fields

    def close(self) -> None:
        if self._streams:
            self._streams[1].close()
            self._streams = None


class _Load:
    """The simulated agents. last_report: the agent and the time, in nanoseconds, of the latest accepted report."""

    def __init__(self, address: str, agents: int, interval: int) -> None:
        self.outcomes: Counter[str] = Counter()
        self.last_report = "", 0
        self._address, self._agents, self._interval = address, agents, interval
        self._templates = _encode_templates(interval)

    async def run_agent(self, number: int) -> None:
        reports, checks = _Connection(self._address, self.outcomes), _Connection(self._address, self.outcomes)
        agent, region, zone = _agent_id(number), f"r{number % _REGIONS:02}", f"zone{number % _ZONES:02}"
        texts = {_agent_id(0): agent, "<r>": region, "<zone>": zone}
        texts |= {f"<peer{n}>".ljust(36): _agent_id((number + n + 1) % self._agents) for n in range(_PEERS)}
        due, start, etag = time.monotonic() + self._interval * number / self._agents, time.time_ns(), ""
        try:
            while True:
                await asyncio.sleep(due - time.monotonic())
                due, now, body = due + self._interval, time.time_ns(), random.choice(self._templates)
                for placeholder, text in texts.items():
                    body = body.replace(placeholder.encode(), text.encode())
                for stamp, at in ((_START, start), (_AT, now)):
                    body = body.replace(struct.pack("<Q", stamp), struct.pack("<Q", at))
                headers = "content-type: application/x-protobuf\r\ncontent-encoding: gzip\r\n"
                if await reports.request("POST /v1/metrics", headers, gzip.compress(body, 1)):
                    self.last_report = agent, now
                path = f"/checks?agent={agent}&location={zone}&region={region}&zone={zone}&capabilities={_CAPABILITIES}"
                response = await checks.request(f"GET {path}", f"if-none-match: {etag}\r\n")
                start, etag = now, response.get("etag", etag)
        finally:
            reports.close()
            checks.close()


async def _measure_delay(target: Spanhouse, agent: str, at: int) -> float:
    """Return the seconds from a report until PromQL finds it, or the timeout."""
    expression = f'timestamp(spanhouse_agent_uptime_seconds{{instance="{agent}"}}) >= {at // 10**9}'
    while (delay := time.time() - at / 1e9) < _TIMEOUT:
        if await asyncio.to_thread(_has_result, target.addresses["http"], expression):
            return time.time() - at / 1e9
        await asyncio.sleep(1)
    return delay


def _has_result(address: str, expression: str) -> bool:
    try:
        with urlopen(f"http://{address}/prometheus/api/v1/query?{urlencode({'query': expression})}") as response:
            return bool(json.load(response)["data"]["result"])
    except HTTPError as error:  # An overloaded server is a result, which shows as a longer delay.
        log_progress(f"a query returned {error.code}: {error.read().decode()}")
        return False


def _read_loop_delay(address: str) -> float:
    """Return the greatest delay of the server's event loop in the last minute."""
    with urlopen(f"http://{address}/metrics") as response:
        (seconds,) = re.findall(r"^spanhouse_event_loop_delay_seconds (\S+)$", response.read().decode(), re.MULTILINE)
    return float(seconds)


async def _measure(target: Spanhouse, agents: int, interval: int, seconds: int) -> dict[str, Any]:
    load = _Load(target.addresses["otlp_http"], agents, interval)
    async with asyncio.TaskGroup() as tasks:
        running = [tasks.create_task(load.run_agent(number)) for number in range(agents)]
        await asyncio.sleep(interval)  # until every agent has registered
        start, cpu, own_cpu = time.monotonic(), target.cpu_seconds, time.process_time()
        delays, loop_delays, memory = [], [], []
        while (elapsed := time.monotonic() - start) < seconds:
            # The pause varies, so that reports are sampled at every age of the log's segment.
            await asyncio.sleep(random.uniform(0, 2 * _SAMPLE_SECONDS))
            delays.append(await _measure_delay(target, *load.last_report))
            loop_delays.append(await asyncio.to_thread(_read_loop_delay, target.addresses["http"]))
            memory.append(target.tree.memory >> 20)
            log_progress(f"{dict(load.outcomes)}; queried after {delays[-1]:.1f} s; {memory[-1]} MB")
        cores, own_cores = (target.cpu_seconds - cpu) / elapsed, (time.process_time() - own_cpu) / elapsed
        statuses = (await asyncio.to_thread(target.get, "nodes", limit=1))["statuses"]
        for task in running:
            task.cancel()
    if sum(statuses.values()) != agents:
        raise SystemExit(f"{agents} agents have reported, but the nodes are {statuses}")
    quarter = max(1, len(memory) // 4)
    return {
        "agents": agents,
        "seconds": round(elapsed),
        "responses": dict(load.outcomes),
        "refused_requests": load.outcomes.total() - load.outcomes["200"] - load.outcomes["304"],
        "nodes": statuses,
        "median_query_seconds": round(median(delays), 1),
        "slowest_query_seconds": round(max(delays), 1),
        # Of the greatest delays in a minute. They include the time that the server waits for a core.
        "median_loop_delay_seconds": round(median(loop_delays), 3),
        "greatest_loop_delay_seconds": round(max(loop_delays), 3),
        "cores": round(cores, 2),
        "load_generator_cores": round(own_cores, 2),
        "peak_megabytes": target.peak_memory >> 20,
        # The last quarter against the second: caches fill during the first.
        "memory_growth_megabytes": median(memory[-quarter:]) - median(memory[quarter : 2 * quarter] or memory),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, default=5000)
    parser.add_argument("--interval", type=int, default=30, help="seconds between two reports of an agent")
    parser.add_argument("--seconds", type=int, default=1800, help="duration of the measurement")
    parser.add_argument("--save", action="store_true", help="write the result to benchmarks/results")
    options = parser.parse_args()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with data_directory() as directory:
        (directory / "checks.yaml").write_text(json.dumps(_CHECKS_FILE), "utf-8")
        with run_spanhouse(f"--checks-file={directory / 'checks.yaml'}", "--no-local-agent") as target:
            result = asyncio.run(_measure(target, options.agents, options.interval, options.seconds))
    report = environment() | compare_with_goals(result, _GOALS)
    print(json.dumps(report, indent=1))
    if options.save:
        write_result(result_path("agents"), report)


if __name__ == "__main__":
    main()
