"""What the programs for all queues share. Each sends its jobs with the argument `send`, or else prints the results."""

import os
from contextlib import contextmanager

import redis
from opentelemetry import baggage, context, trace

PORT = int(os.environ["REDIS_PORT"])
store = redis.Redis("127.0.0.1", PORT)


@contextmanager
def order(name):
    token = context.attach(baggage.set_baggage("order", name))
    with trace.get_tracer(__name__).start_as_current_span(name):
        yield
    context.detach(token)


def bake(*args, **kwargs):
    store.echo("own call")
    trace.get_current_span().set_attribute("order", baggage.get_baggage("order") or "")
    return repr((args, kwargs))


def burn():
    raise ValueError("burnt")


def succeed_later():
    if store.incr("attempts") == 1:
        burn()
