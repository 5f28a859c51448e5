"""Uses the client in its argument, and prints what it observes. Kafka is the mock cluster of librdkafka."""

import asyncio
import itertools
import sys
from unittest.mock import AsyncMock

import confluent_kafka

cluster = confluent_kafka.Producer({"test.mock.num.brokers": 1, "log_level": 0})
(broker,) = cluster.list_topics("orders").brokers.values()
ADDRESS = f"{broker.host}:{broker.port}"
headers = [("shelf", b"2")]


def use_confluent_kafka():
    class Producer(confluent_kafka.Producer):
        config = "of the program"

    producer = Producer({"bootstrap.servers": ADDRESS})
    for _ in range(2):
        producer.produce("orders", b"bread", partition=0, headers=headers)
    producer.flush()
    consumer = confluent_kafka.Consumer({"bootstrap.servers": ADDRESS, "group.id": "bakers"})
    consumer.assign([confluent_kafka.TopicPartition("orders", 0, 1)])
    print(producer.config, consumer.poll().headers()[0])
    consumer.close()


def use_kafka():
    import kafka

    producer = kafka.KafkaProducer(bootstrap_servers=ADDRESS, api_version=(2, 1))
    producer.send("orders", b"bread", headers=headers).get()
    producer.send("orders", b"bread", None, None, 0).get()
    producer.close()


async def use_aiokafka():
    import aiokafka

    partitions = itertools.count()
    async with aiokafka.AIOKafkaProducer(
        bootstrap_servers=ADDRESS, partitioner=lambda *_: next(partitions), value_serializer=b"".join
    ) as producer:
        for _ in range(2):
            print((await producer.send_and_wait("orders", iter([b"bread"]), headers=headers)).partition)


def use_sqs():
    import boto3
    from botocore.stub import Stubber

    client = boto3.client("sqs", "eu-west-1", endpoint_url=f"http://{ADDRESS}")
    attributes, names, entries = {}, ["shelf"], [{"Id": "1", "MessageBody": "bread"}]
    batch_response = {"Successful": [], "Failed": []}
    calls = [
        ("send_message", {"MessageBody": "bread", "MessageAttributes": attributes}, {}),
        ("send_message_batch", {"Entries": entries}, batch_response),
        ("receive_message", {"MessageAttributeNames": names}, {}),
        ("receive_message", {"MessageAttributeNames": ("shelf",)}, {}),
        ("delete_message_batch", {"Entries": []}, batch_response),
    ]
    with Stubber(client) as stubber:
        for method, parameters, response in calls:
            stubber.add_response(method, response)
            print(getattr(client, method)(QueueUrl=f"http://{ADDRESS}/orders", **parameters))
    print(attributes, names, entries)


async def use_aio_pika():
    import aio_pika
    from aiormq import abc, spec
    from pamqp.header import ContentHeader

    channel = AsyncMock()
    await aio_pika.Queue(channel, "orders", False, False, False, None).consume(lambda message: print(message.body))
    deliver = channel.get_underlay_channel.return_value.basic_consume.call_args.kwargs["consumer_callback"]
    for _ in range(2):
        await deliver(
            abc.DeliveredMessage(spec.Basic.Deliver(routing_key="orders"), ContentHeader(), b"bread", channel)
        )


if coroutine := globals()[f"use_{sys.argv[1]}"]():
    asyncio.run(coroutine)
print(headers)
