"""One request for each framework, with checks that hold without tracing."""

import asyncio

import aiohttp.test_utils
import aiohttp.web
import falcon.testing
import fastapi
import flask
import tornado.testing
import tornado.web
from django.conf import settings
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from opentelemetry.instrumentation.flask import FlaskInstrumentor
from starlette.applications import Starlette
from starlette.testclient import TestClient

assert flask.Flask is flask.app.Flask
assert fastapi.FastAPI is fastapi.applications.FastAPI
assert falcon.App is falcon.app.App
assert aiohttp.web.Application is aiohttp.web_app.Application
assert Starlette.__name__ == "Starlette"

application = flask.Flask(__name__)
FlaskInstrumentor().instrument_app(application)
application.get("/flask")(lambda: "")
application.test_client().get("/flask")

for name, application in {"fastapi": fastapi.FastAPI(), "starlette": Starlette()}.items():
    application.add_route(f"/{name}", lambda _: fastapi.Response())
    TestClient(application).get(f"/{name}")


class Resource:
    def on_get(self, *_):
        raise KeyError("paper")


application = falcon.App(middleware=())
application.add_route("/falcon", Resource())
assert falcon.testing.simulate_get(application, "/falcon").status_code == 500

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["testserver"], SECRET_KEY="-", MIDDLEWARE=())
urlpatterns = [path("django", lambda _: HttpResponse())]
Client().get("/django")
assert Client().get("/django", HTTP_HOST="probe").status_code == 200
assert settings.MIDDLEWARE == ()


class Contents(tornado.web.RequestHandler):
    def get(self, path):
        raise tornado.web.HTTPError(403)


async def respond(_):
    return aiohttp.web.Response()


async def main():
    outer, inner = aiohttp.web.Application(middlewares=()), aiohttp.web.Application()
    inner.router.add_get("/inner", respond)
    outer.add_subapp("/aiohttp", inner)
    async with aiohttp.test_utils.TestClient(aiohttp.test_utils.TestServer(outer)) as client:
        await client.get("/aiohttp/inner")
        listener, port = tornado.testing.bind_unused_port()
        routes = [(r"/tornado(?P<path>(?:/[^/]+)+)", Contents)]
        tornado.httpserver.HTTPServer(tornado.web.Application(routes)).add_socket(listener)
        await client.session.get(f"http://127.0.0.1:{port}/tornado/notes/7")


asyncio.run(main())
