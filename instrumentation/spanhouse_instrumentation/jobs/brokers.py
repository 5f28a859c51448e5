"""Repairs of OpenTelemetry's instrumentations for message brokers, where these change what a program does."""

from __future__ import annotations

import sys
from contextvars import ContextVar
from functools import partial
from types import SimpleNamespace
from typing import Any

from opentelemetry.instrumentation.utils import is_instrumentation_enabled
from wrapt import FunctionWrapper, wrap_function_wrapper

from spanhouse_instrumentation.import_hooks import when_imported

# Upstream stores the span of a sent task in the task, but finds only those that the current application has registered.
_sent_task: ContextVar[SimpleNamespace | None] = ContextVar(__name__, default=None)


def repair(instrumentation: str, upstream: Any) -> None:
    if instrumentation == "kafka":
        _copy_kafka_headers(upstream.kafka.KafkaProducer, "send", position=3)
    elif instrumentation == "confluent_kafka":
        _copy_kafka_headers(upstream.AutoInstrumentedProducer, "produce", position=7)
        _rename_config(upstream)
        _allow_suppression(upstream.AutoInstrumentedProducer, "produce")
        _allow_suppression(upstream.AutoInstrumentedConsumer, "poll", "consume")
    elif instrumentation == "aiokafka":
        _copy_kafka_headers(upstream.aiokafka.AIOKafkaProducer, "send", position=5)
        wrap_function_wrapper(upstream.utils, "_extract_send_partition", _predict_partition)
        _allow_suppression(upstream.aiokafka.AIOKafkaProducer, "send")
        _allow_suppression(upstream.aiokafka.AIOKafkaConsumer, "getone", "getmany")
    elif instrumentation == "celery":
        wrap_function_wrapper(upstream.utils, "retrieve_task_from_sender", _find_task)
        when_imported("celery.app.base", lambda base: wrap_function_wrapper(base, "Celery.send_task", _send_task))
    elif hasattr(sys.modules["aio_pika.tools"], "ensure_awaitable"):
        wrap_function_wrapper(upstream.callback_decorator, "CallbackDecorator.decorate", _accept_plain_callback)


def _find_task(find: Any, _module: Any, args: Any, _kwargs: Any) -> Any:
    task = _sent_task.get()
    return task if task and task.name == args[0].get("sender") else find(*args)


def _send_task(send: Any, _application: Any, args: Any, kwargs: Any) -> Any:
    """End the span of a task that Celery fails to send. Upstream would leave it current."""
    task = SimpleNamespace(name=args[0] if args else kwargs.get("name"))
    token = _sent_task.set(task)
    try:
        return send(*args, **kwargs)
    except BaseException as error:
        for _span, activation, *_ in getattr(task, "__otel_task_span", {}).values():
            activation.__exit__(type(error), error, error.__traceback__)
        raise
    finally:
        _sent_task.reset(token)


def _copy_kafka_headers(producer_class: Any, method_name: str, position: int) -> None:
    """Give upstream a copy of the headers. It appends to them, so a list that is reused grows with each message."""
    traced_method = vars(producer_class)[method_name]

    def send(original: Any, producer: Any, args: Any, kwargs: Any) -> Any:
        if len(args) > position:
            args = (*args[:position], _copy_headers(args[position]), *args[position + 1 :])
        else:
            kwargs["headers"] = _copy_headers(kwargs.get("headers"))
        return traced_method._self_wrapper(original, producer, args, kwargs)

    # Instead of upstream's wrapper, not around it, because `uninstrument` removes only one.
    setattr(producer_class, method_name, FunctionWrapper(traced_method.__wrapped__, send))


def _copy_headers(headers: Any) -> Any:
    if isinstance(headers, list | dict):
        return headers.copy()
    return [] if headers is None else headers


def _allow_suppression(client_class: Any, *method_names: str) -> None:
    """Create no spans below a framework such as FastStream, which has its own and suppresses those of its client."""

    def call(trace_call: Any, original: Any, client: Any, args: Any, kwargs: Any) -> Any:
        return trace_call(original, client, args, kwargs) if is_instrumentation_enabled() else original(*args, **kwargs)

    for name in method_names:
        method = vars(client_class)[name]
        setattr(client_class, name, FunctionWrapper(method.__wrapped__, partial(call, method._self_wrapper)))


def _rename_config(upstream: Any) -> None:
    """Keep upstream from setting the attribute `config` of clients, which the program's subclasses often have."""
    extractor = upstream.KafkaPropertiesExtractor
    extract_servers = extractor.extract_bootstrap_servers
    client_classes = (upstream.AutoInstrumentedProducer, upstream.AutoInstrumentedConsumer)

    def construct(client: Any, *args: Any, **kwargs: Any) -> None:
        base = next(client_class for client_class in client_classes if isinstance(client, client_class))
        super(base, client).__init__(*args, **kwargs)
        client._spanhouse_settings = SimpleNamespace(config=upstream._capture_config(args, kwargs))
        client._current_consume_span = None

    for client_class in client_classes:
        client_class.__init__ = construct
    extractor.extract_bootstrap_servers = lambda client: extract_servers(getattr(client, "_spanhouse_settings", client))


async def _predict_partition(predict: Any, _module: Any, args: Any, _kwargs: Any) -> Any:
    """Predict a message's partition only if that does not call the program's serializers or partitioner again."""
    producer, _send_args, send_kwargs = args
    has_default_partitioner = type(producer._partitioner).__module__.startswith("aiokafka.")
    if producer._key_serializer or producer._value_serializer or not has_default_partitioner:
        return send_kwargs.get("partition")
    return await predict(*args)


def _accept_plain_callback(decorate: Any, _decorator: Any, args: Any, _kwargs: Any) -> Any:
    """Let consumers of aio-pika be plain functions, whose result upstream would await."""
    return decorate(sys.modules["aio_pika.tools"].ensure_awaitable(*args))
