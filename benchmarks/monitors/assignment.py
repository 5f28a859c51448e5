"""Measure the CPU time of `GET /checks` without the HTTP server, and of planning after a change of the agents."""

from __future__ import annotations

import argparse
import asyncio
import itertools
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import cast

import orjson
from spanhouse_monitors.checks.assignment import Assignments
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.registry import Registry
from spanhouse_storage import EmbeddedConfig, StoreConfig, migrate, open_store
from starlette.requests import Request
from starlette.responses import Response


class FixedRegistry:
    """A list of agents that costs nothing to read."""

    def __init__(self, snapshot: Sequence[Agent]) -> None:
        self.snapshot = snapshot

    async def agents(self, tenant: str) -> Sequence[Agent]:
        return self.snapshot


async def measure(catalogue: Catalogue, count: int, locations: int, seconds: float) -> None:
    agents = [
        Agent(id=f"a{n}", location=f"l{n % locations}", zone=f"z{n % 20}", address="127.0.0.1", last_report=0)
        for n in range(count)
    ]
    registry = FixedRegistry(agents)
    assignments = Assignments(catalogue, cast(Registry, registry), clock=lambda: 0)
    await catalogue.refresh()

    async def ask(agent: Agent, etag: str = "") -> Response:
        query = f"agent={agent.id}&location={agent.location}&zone={agent.zone}".encode()
        scope = {"type": "http", "query_string": query, "headers": [(b"if-none-match", etag.encode())]}
        return await assignments.respond(Request(scope), "default")

    for title, snapshot in [("first plan", agents[1:]), ("one more agent", agents), ("same agents", agents[:])]:
        registry.snapshot, start = snapshot, time.process_time()
        await ask(agents[0])
        print(f"{title}: {(time.process_time() - start) * 1000:.0f} ms")
    # The time of this thread leaves out the background work of the engine.
    start = time.thread_time()
    responses = [await ask(agent) for agent in agents]
    print(f"response 200: {(time.thread_time() - start) / count * 1000:.3f} ms")
    start, requests = time.thread_time(), 0
    for agent, response in itertools.cycle(zip(agents, responses, strict=True)):
        await ask(agent, response.headers["ETag"])
        requests += 1
        if time.thread_time() - start >= seconds:
            break
    print(f"response 304: {(time.thread_time() - start) / requests * 1000:.3f} ms")
    peers = [[check["peer"] for check in orjson.loads(reply.body)["checks"] if check["peer"]] for reply in responses]
    watchers = Counter(Counter(itertools.chain.from_iterable(peers)).values())
    print(f"agents by number of watchers: {dict(watchers)}; most peers of one agent: {max(map(len, peers))}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, default=5000)
    parser.add_argument("--checks", type=int, default=1000)
    parser.add_argument("--locations", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2.0, help="CPU time for repeated requests")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "checks.yaml")
        checks = "".join(f"  c{number}: {{http: 'http://127.0.0.1/{number}'}}\n" for number in range(options.checks))
        path.write_text(f"peers: {{}}\nchecks:\n{checks}")
        with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=Path(directory, "engine"))))) as store:
            migrate(store)
            catalogue = Catalogue(store, path, is_only_process=True)
            asyncio.run(measure(catalogue, options.agents, options.locations, options.seconds))


if __name__ == "__main__":
    main()
