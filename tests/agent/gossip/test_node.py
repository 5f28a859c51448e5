"""Nodes with real sockets, in one process."""

import asyncio
import time
from contextlib import ExitStack

import pytest
from spanhouse_agent.gossip.node import Node

from tests.support.polling import MAX_SECONDS


@pytest.fixture
def create(tmp_path):
    def create(name, host="127.0.0.1", bootstrap=(), last_delivery=float):
        (tmp_path / name).mkdir()
        options = {"keys": [b"k" * 32], "webhook": "", "directory": tmp_path / name, "interval": 30}
        node = Node(
            agent_id=name, name=name, listen=(host, 0), bootstrap=bootstrap, last_delivery=last_delivery, **options
        )
        stack.callback(node._socket.close)
        return node

    with ExitStack() as stack:
        yield create


def test_delivery_from_before_a_pause_proves_no_server(create, monkeypatch):
    node = create("a", last_delivery=lambda: 1000)
    for now, has_server in [(1001, True), (1100, False)]:
        monkeypatch.setattr(time, "time", lambda now=now: now)
        node._receive()
        assert node._protocol.record.has_server == has_server


@pytest.mark.slow
def test_ipv6_socket_finds_ipv4_peers_and_introduces_them(create):
    nodes = [create("a"), create("b")]
    nodes.append(create("c", "::", [node._protocol.record.address for node in nodes]))
    views = [node._protocol.members for node in nodes]

    async def run():
        async with asyncio.timeout(MAX_SECONDS), asyncio.TaskGroup() as group:
            tasks = [group.create_task(node.run()) for node in nodes]
            while any(len(view.alive) < 2 for view in views):
                await asyncio.wait(tasks, timeout=0.1)
            for task in tasks:
                task.cancel()

    asyncio.run(run())
    assert {record.address[0] for view in views for record in view.records.values()} == {"127.0.0.1"}
