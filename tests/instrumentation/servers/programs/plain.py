"""Applications without a framework."""

from pathlib import Path

from opentelemetry import baggage, trace


def work(name="work"):
    trace.get_tracer("plain").start_span(name, attributes={"tier": baggage.get_baggage("tier") or ""}).end()


class Stream:
    def __iter__(self):
        yield b"a"
        work()
        yield b"b"

    def close(self):
        work("close")


def application(environ, start_response):
    path = environ["PATH_INFO"]
    if path == "/crash":
        raise KeyError("paper")
    start_response("200 OK", [("Content-Type", "text/plain")])
    if path == "/stream":
        return Stream()
    if path == "/file":
        return environ.get("wsgi.file_wrapper", iter)(Path(__file__).open("rb"))
    work()
    return [type(application).__name__.encode()]


def create():
    return application


async def asgi(scope, receive, send):
    if scope["type"] == "lifespan":
        for _ in range(2):
            await send({"type": (await receive())["type"] + ".complete"})
        return
    if scope["path"] == "/crash":
        raise KeyError("paper")
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": b"a", "more_body": True})
    work()
    if scope["path"] == "/stream":
        work("close")
    await send({"type": "http.response.body", "body": b"b"})


def asgi2(scope):
    return lambda receive, send: asgi(scope, receive, send)
