"""The checks `kafka_producer` and `kafka_consumer`.

They use the messages of aiokafka, but not its clients, which would connect to any address that a broker names, hide
errors behind retries, and resolve names in a shared pool. The versions of the requests exist in Kafka 0.11 to 4.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import AsyncExitStack
from typing import Any, TypeAlias

from aiokafka.errors import for_code
from aiokafka.protocol.commit import OffsetFetchRequest_v2
from aiokafka.protocol.coordination import FindCoordinatorRequest_v0
from aiokafka.protocol.metadata import MetadataRequest_v4
from aiokafka.protocol.offset import OffsetRequest_v1
from aiokafka.protocol.produce import ProduceRequest_v3
from aiokafka.record.default_records import DefaultRecordBatchBuilder

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import MAX_RESPONSE_BYTES, Connection, format_endpoint, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.route import connect

_Broker: TypeAlias = tuple[str, int]
_Leaders: TypeAlias = dict[_Broker, list[int]]

_ALL_REPLICAS = _NO_REPLICA = _NO_PRODUCER = -1
_LATEST, _EARLIEST = -1, -2


class _Cluster:
    """The connections of an attempt, one to each broker that it needs."""

    def __init__(self, attempt: Attempt, stack: AsyncExitStack) -> None:
        self._attempt = attempt
        self._stack = stack
        self._connections: dict[_Broker, Connection] = {}

    async def send(self, broker: _Broker, request: Any) -> Any:
        attempt = self._attempt
        if broker not in self._connections:
            opening = connect(attempt, *broker, tls=attempt.check.tls)
            self._connections[broker] = await self._stack.enter_async_context(opening)
        connection, attempt.peer = self._connections[broker], format_endpoint(*broker)
        attempt.begin("processing")
        message = (
            request.build_request_header(correlation_id=0, client_id="spanhouse-agent").encode() + request.encode()
        )
        await connection.send(len(message).to_bytes(4) + message)
        size = int.from_bytes(await self._read(connection, 4))
        try:
            if size > MAX_RESPONSE_BYTES:
                raise ValueError("too large")
            return request.RESPONSE_TYPE.decode((await self._read(connection, size))[4:])
        except ValueError:
            raise Failure("protocol", f"{attempt.peer} does not respond like Kafka; it may need `tls`") from None

    async def _read(self, connection: Connection, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := await connection.receive(size - len(data))):
                raise Failure("closed", f"{self._attempt.peer} closed the connection; it may need `tls` or SASL")
            data += part
        return data


async def check_kafka(attempt: Attempt) -> None:
    endpoint, _, topic = attempt.check.target.partition("/")
    bootstrap = parse_endpoint(endpoint, 9092)
    async with AsyncExitStack() as stack:
        cluster = _Cluster(attempt, stack)
        leaders = await _find_leaders(cluster, bootstrap, topic)
        if attempt.check.type == "kafka_producer":
            await _produce(cluster, leaders, topic, attempt)
            return
        lag = attempt.lag = await _measure_lag(cluster, bootstrap, leaders, topic, attempt.check.group)
    if (limit := attempt.check.expect.lag) is not None and lag > limit:
        raise Failure("lag", f"the group {attempt.check.group} is {lag} messages behind, more than {limit}")


async def _find_leaders(cluster: _Cluster, bootstrap: _Broker, topic: str) -> _Leaders:
    metadata = await cluster.send(bootstrap, MetadataRequest_v4(topics=[topic], allow_auto_topic_creation=False))
    brokers = {node: (host.lower(), port) for node, host, port, _ in metadata.brokers}
    code, _, _, partitions = metadata.topics[0]
    _require_success(code, f"cannot find the topic {topic}")
    leaders: _Leaders = defaultdict(list)
    for _, partition, leader, _, _ in partitions:
        if leader not in brokers:
            raise Failure("kafka", f"partition {partition} of {topic} has no leader")
        leaders[brokers[leader]].append(partition)
    return leaders


async def _produce(cluster: _Cluster, leaders: _Leaders, topic: str, attempt: Attempt) -> None:
    """Write one message through each broker that leads a partition, and wait for all replicas in sync."""
    # The arguments are the format, no compression, no transaction, the producer's id, epoch and sequence, and a size.
    batch = DefaultRecordBatchBuilder(2, 0, 0, _NO_PRODUCER, _NO_PRODUCER, _NO_PRODUCER, MAX_RESPONSE_BYTES)
    headers = [("traceparent", attempt.traceparent.encode())] if attempt.traceparent else []
    batch.append(0, None, None, f"spanhouse check {attempt.check.name}".encode(), headers)
    records = bytes(batch.build())
    for broker, partitions in leaders.items():
        topics = [(topic, [(min(partitions), records)])]
        response = await cluster.send(broker, ProduceRequest_v3(None, _ALL_REPLICAS, attempt.check.timeout_ms, topics))
        for partition, code, _, _ in response.topics[0][1]:
            _require_success(code, f"cannot write to partition {partition} of {topic}")


async def _measure_lag(cluster: _Cluster, bootstrap: _Broker, leaders: _Leaders, topic: str, group: str) -> int:
    """Return the stored messages after the group's offsets. These requests only read, and do not join the group."""
    problem = f"cannot read the offsets of the group {group}"
    coordinator = await cluster.send(bootstrap, FindCoordinatorRequest_v0(group))
    _require_success(coordinator.error_code, problem)
    request = OffsetFetchRequest_v2(group, [(topic, [number for led in leaders.values() for number in led])])
    response = await cluster.send((coordinator.host.lower(), coordinator.port), request)
    _require_success(response.error_code, problem)
    committed = {}
    for partition, offset, _, code in response.topics[0][1]:
        _require_success(code, problem)
        committed[partition] = offset
    first = await _list_offsets(cluster, leaders, topic, _EARLIEST)
    end = await _list_offsets(cluster, leaders, topic, _LATEST)
    lag = sum(max(0, end[partition] - max(first[partition], offset)) for partition, offset in committed.items())
    if lag and all(offset < 0 for offset in committed.values()):
        raise Failure("kafka", f"the group {group} has committed no offset for {topic}")
    return int(lag)


async def _list_offsets(cluster: _Cluster, leaders: _Leaders, topic: str, position: int) -> dict[int, int]:
    offsets = {}
    for broker, partitions in leaders.items():
        request = OffsetRequest_v1(_NO_REPLICA, [(topic, [(partition, position) for partition in partitions])])
        for partition, code, _, offset in (await cluster.send(broker, request)).topics[0][1]:
            _require_success(code, f"cannot read the offsets of partition {partition} of {topic}")
            offsets[partition] = offset
    return offsets


def _require_success(code: int, problem: str) -> None:
    if code:
        error = for_code(code)
        cause = error.message.lower().replace("_", " ") if error.errno == code else f"error {code}"
        raise Failure("permission" if "authorization" in cause else "kafka", f"{problem}: {cause}")
