"""Checks against a real Kafka broker. Pytest does not find this module by itself: run `make test-kafka`."""

import asyncio
import socket
import subprocess
from contextlib import asynccontextmanager

import pytest
import trustme
from aiokafka import AIOKafkaConsumer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from cryptography.hazmat.primitives import serialization

from tests.agent.checks.servers import attempt, cause, closed_port
from tests.support.children import Child
from tests.support.maven import download_jars
from tests.support.polling import eventually
from tests.support.programs import require_program

VERSION = "4.4.0"
SETTINGS = """
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:{0},SSL://127.0.0.1:{1},NAMED://127.0.0.1:{2},CONTROLLER://127.0.0.1:{3}
advertised.listeners=PLAINTEXT://127.0.0.1:{0},SSL://127.0.0.1:{1},NAMED://127.0.0.2:{2}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,NAMED:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:{3}
ssl.keystore.type=PEM
ssl.keystore.location={directory}/server.pem
log.dirs={directory}/data
log.cleaner.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
"""


class Broker:
    def __init__(self, directory):
        with closed_port() as plain, closed_port() as tls, closed_port() as named, closed_port() as controller:
            self.ports = plain, tls, named, controller
        self.plain, self.tls, self.named, _ = (f"127.0.0.1:{port}" for port in self.ports)
        self.ca_file = str(directory / "ca.pem")

    def create_topic(self, name, partitions=1, **settings):
        async def create():
            async with started(AIOKafkaAdminClient(bootstrap_servers=self.plain)) as admin:
                await admin.create_topics([NewTopic(name, partitions, 1, topic_configs=settings)])

        asyncio.run(create())
        eventually(lambda: attempt("kafka_consumer", f"{self.plain}/{name}", group="nobody").failure is None)


@asynccontextmanager
async def started(client):
    await client.start()
    try:
        yield client
    finally:
        await (client.stop() if hasattr(client, "stop") else client.close())


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    directory = tmp_path_factory.mktemp("kafka")
    broker, authority, settings = Broker(directory), trustme.CA(), directory / "server.properties"
    authority.cert_pem.write_to_path(broker.ca_file)
    write_key_store(authority.issue_cert("127.0.0.1"), directory / "server.pem")
    settings.write_text(SETTINGS.format(*broker.ports, directory=directory))
    java = [require_program("java"), "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    java += ["-cp", download_jars(directory, f"kafka-{VERSION}", f"org.apache.kafka:kafka_2.13:{VERSION}")]
    subprocess.run(
        [*java, "kafka.tools.StorageTool", "format", "-t", "c3BhbmhvdXNlLWNoZWNrcw", "-c", settings], check=True
    )
    with Child([*java, "kafka.Kafka", settings], cwd=directory) as process:

        def is_listening():
            assert process.poll() is None
            with socket.socket() as sock:
                return sock.connect_ex(("127.0.0.1", broker.ports[0])) == 0

        try:
            eventually(is_listening)
            yield broker
        finally:
            process.kill()


def write_key_store(certificate, path):
    """Write the key as PKCS 8, the only format that Kafka reads, and the certificate."""
    key = serialization.load_pem_private_key(certificate.private_key_pem.bytes(), None)
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path.write_bytes(pem + certificate.cert_chain_pems[0].bytes())


def test_lag_of_an_active_group_is_read_without_disturbing_it(broker):
    broker.create_topic("invoices", partitions=2)
    target = f"{broker.plain}/invoices"
    for _ in range(5):
        assert cause(attempt("kafka_producer", target, traceparent="00-a-b-00")) is None
    assert attempt("kafka_consumer", target, group="typo").failure.message.startswith("the group typo has committed no")

    async def consume():
        options = {"group_id": "billing", "enable_auto_commit": False, "auto_offset_reset": "earliest"}
        async with started(AIOKafkaConsumer("invoices", bootstrap_servers=broker.plain, **options)) as consumer:
            message = await consumer.getone()
            assert (message.value, message.headers) == (b"spanhouse check shop", (("traceparent", b"00-a-b-00"),))
            await consumer.commit({TopicPartition("invoices", 0): 2})
            generation = consumer._coordinator.generation
            results = [
                await asyncio.to_thread(attempt, "kafka_consumer", target, group="billing", expect={"lag": limit})
                for limit in (3, 0)
            ]
            await consumer.commit({TopicPartition("invoices", 0): 5})
            assert consumer._coordinator.generation == generation
            return results

    within, beyond = asyncio.run(consume())
    assert (cause(within), within.lag) == (None, 3)
    assert cause(beyond) == ("lag", "the group billing is 3 messages behind, more than 0")
    assert attempt("kafka_consumer", target, group="billing").lag == 0


def test_missing_topic_is_down_and_is_not_created(broker):
    async def list_topics():
        async with started(AIOKafkaAdminClient(bootstrap_servers=broker.plain)) as admin:
            return await admin.list_topics()

    expected = ("kafka", "cannot find the topic typo: unknown topic or partition")
    assert cause(attempt("kafka_producer", f"{broker.plain}/typo")) == expected
    broker.create_topic("later")
    assert "typo" not in asyncio.run(list_topics())


def test_rejected_message_is_down(broker):
    broker.create_topic("tiny", **{"max.message.bytes": "10"})
    result = attempt("kafka_producer", f"{broker.plain}/tiny")
    assert cause(result) == ("kafka", "cannot write to partition 0 of tiny: message size too large")


def test_tls(broker):
    broker.create_topic("orders")
    result = attempt("kafka_producer", f"{broker.tls}/orders", tls=True, ca_file=broker.ca_file)
    assert (cause(result), result.certificate_expiry is None) == (None, False)
    assert "may need `tls`" in attempt("kafka_producer", f"{broker.tls}/orders").failure.message


def test_targets_apply_to_the_brokers_that_the_cluster_names(broker):
    broker.create_topic("elsewhere")
    with closed_port("127.0.0.2", broker.ports[2]):
        result = attempt("kafka_producer", f"{broker.named}/elsewhere", targets=["127.0.0.1"])
    assert cause(result) == ("not_allowed", "127.0.0.2 is not in the agent's `targets`")
