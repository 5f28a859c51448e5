"""Cases that print their result, and run in a span that lists the expected names of its children."""

from contextlib import contextmanager

from opentelemetry import trace


@contextmanager
def case(name, *spans, raises=()):
    print(name)
    with trace.get_tracer("cases").start_as_current_span(name, attributes={"expected": ",".join(spans)}):
        try:
            yield
        except raises as error:
            print(repr(error))
