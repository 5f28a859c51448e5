"""Requests that fail after their view has returned. The arguments are the paths to request."""

import gc
import sys
import threading
import weakref
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from wsgiref.simple_server import make_server

import flask

app = flask.Flask(__name__)


def check(place, query):
    if place == query:
        raise LookupError(place)


def add_middleware(application, place):
    def call(environ, start_response):
        body = application(environ, start_response)
        check(place, environ["QUERY_STRING"])
        return body

    return call


@app.teardown_request
def tear_down(_error):
    flask.g.query = flask.request.query_string.decode()
    check("teardown", flask.g.query)


@app.teardown_appcontext
def tear_down_context(_error):
    check("context", flask.g.query)


class Printer:
    pass


def print_lines():
    printer = Printer()
    weakref.finalize(printer, print, "released")
    yield b"first"
    raise ValueError("out of ink")


@app.get("/<kind>")
def view(kind):
    if kind == "crash":
        raise ZeroDivisionError("view")
    if kind == "ok":
        return "ok"
    lines = (line for line in [b"first"]) if "complete" in flask.request.args else print_lines()
    return flask.Response(lines, 400 if kind == "rejection" else 200, direct_passthrough=kind == "direct")


app.wsgi_app = add_middleware(app.wsgi_app, "inner")

if __name__ == "__main__":
    gc.disable()
    with make_server("127.0.0.1", 0, add_middleware(app, "outer")) as server:
        for path in sys.argv[1:]:
            thread = threading.Thread(target=server.handle_request)
            thread.start()
            connection = HTTPConnection(*server.server_address)
            connection.request("GET", path)
            with suppress(HTTPException):
                connection.getresponse().read()
            thread.join()
        print("done")
