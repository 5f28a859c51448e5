"""Repairs of OpenTelemetry's instrumentations for message brokers, where these change what a program does."""

from __future__ import annotations

import sys
from types import SimpleNamespace
from typing import Any

from opentelemetry.trace import get_current_span
from wrapt import FunctionWrapper, wrap_function_wrapper  # type: ignore[import-untyped]

from spanhouse_instrumentation.import_hooks import when_imported


def repair(instrumentation: str, upstream: Any) -> None:
    if instrumentation == "kafka":
        _copy_kafka_headers(upstream.kafka.KafkaProducer, "send", position=3)
    elif instrumentation == "confluent_kafka":
        _copy_kafka_headers(upstream.AutoInstrumentedProducer, "produce", position=7)
        _rename_config(upstream)
    elif instrumentation == "aiokafka":
        _copy_kafka_headers(upstream.aiokafka.AIOKafkaProducer, "send", position=5)
        wrap_function_wrapper(upstream.utils, "_extract_send_partition", _predict_partition)
    elif instrumentation == "celery":
        when_imported("celery.app.base", lambda base: wrap_function_wrapper(base, "Celery.send_task", _send_task))
    elif instrumentation == "boto3":
        upstream.wrap_function_wrapper = _wrap_sqs_method  # called for the class of each new client
    elif hasattr(sys.modules["aio_pika.tools"], "ensure_awaitable"):
        wrap_function_wrapper(upstream.callback_decorator, "CallbackDecorator.decorate", _accept_plain_callback)


def _send_task(send: Any, application: Any, args: Any, kwargs: Any) -> Any:
    """End the span of a task that Celery fails to send. Upstream would leave it current."""
    parent = get_current_span()
    try:
        return send(*args, **kwargs)
    except BaseException as error:
        task = kwargs.get("task_type") or application._tasks.get(args[0] if args else kwargs.get("name"))
        open_spans = getattr(task, "__otel_task_span", {})
        for key, (span, activation, *_) in list(open_spans.items()):
            if span is get_current_span() and span is not parent:
                del open_spans[key]
                activation.__exit__(type(error), error, error.__traceback__)
        raise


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


def _wrap_sqs_method(client_class: Any, method_name: str, trace_call: Any) -> None:
    """Give upstream a copy of the parameters, which it changes, and leave incomplete calls to botocore."""

    def call(original: Any, client: Any, args: Any, kwargs: Any) -> Any:
        lacks_entries = method_name.endswith("_batch") and not kwargs.get("Entries")
        if lacks_entries or not isinstance(kwargs.get("QueueUrl"), str):
            return original(*args, **kwargs)
        return trace_call(original, client, args, _copy_parameters(kwargs))

    if method_name == "client":  # the program has called `instrument` again
        wrap_function_wrapper(client_class, method_name, trace_call)
    else:
        wrap_function_wrapper(client_class, method_name, call)


def _copy_parameters(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _copy_parameters(item) for name, item in value.items()}
    if isinstance(value, list | tuple):
        return [_copy_parameters(item) for item in value]
    return value


def _accept_plain_callback(decorate: Any, _decorator: Any, args: Any, _kwargs: Any) -> Any:
    """Let consumers of aio-pika be plain functions, whose result upstream would await."""
    return decorate(sys.modules["aio_pika.tools"].ensure_awaitable(*args))
