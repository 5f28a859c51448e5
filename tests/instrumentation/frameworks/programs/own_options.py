"""A program that calls OpenTelemetry's instrumentors itself."""

import logging
import sys

import fastapi
import flask
import httpx
import requests
import sqlalchemy
from opentelemetry.instrumentation.fastapi import FastAPIInstrumentor
from opentelemetry.instrumentation.flask import FlaskInstrumentor
from opentelemetry.instrumentation.httpx import HTTPXClientInstrumentor
from opentelemetry.instrumentation.logging import LoggingInstrumentor
from opentelemetry.instrumentation.requests import RequestsInstrumentor
from opentelemetry.instrumentation.sqlalchemy import SQLAlchemyInstrumentor
from opentelemetry.instrumentation.starlette import StarletteInstrumentor
from starlette.applications import Starlette
from starlette.middleware.gzip import GZipMiddleware
from starlette.testclient import TestClient
from werkzeug.middleware.proxy_fix import ProxyFix


def rename(name):
    return lambda span, *_: span.update_name(name)


application = flask.Flask("shop")
application.get("/")(lambda: flask.request.scheme)
application.wsgi_app = ProxyFix(application.wsgi_app)
FlaskInstrumentor().instrument_app(application, rename("flask application"), excluded_urls="health")
print(application.test_client().get("/", headers={"X-Forwarded-Proto": "https"}).text)
application.test_client().get("/health")

original_class = flask.Flask
FlaskInstrumentor().instrument(request_hook=rename("flask"), excluded_urls="health")
for application_class in (original_class, flask.Flask):
    for path in ("/", "/health"):
        application_class("shop").test_client().get(path)

for application, instrumentor in [(fastapi.FastAPI(), FastAPIInstrumentor()), (Starlette(), StarletteInstrumentor())]:
    instrumentor.instrument(server_request_hook=rename("later applications"))
    instrumentor.instrument_app(app=application, server_request_hook=rename(type(application).__name__))
    application.add_middleware(GZipMiddleware)
    TestClient(application).get("/")

RequestsInstrumentor().instrument(request_hook=rename("requests"))
requests.get(sys.argv[1])
HTTPXClientInstrumentor().instrument()
with httpx.Client() as client:
    HTTPXClientInstrumentor.instrument_client(client, request_hook=rename("httpx"))
    client.get(sys.argv[1])

engines = [sqlalchemy.create_engine("sqlite://") for _ in range(2)]
SQLAlchemyInstrumentor().instrument(engine=engines[0], enable_commenter=True)
for engine in engines:
    sqlalchemy.event.listen(engine, "after_cursor_execute", lambda *args: print("has comment:", "/*" in args[2]))
    with engine.connect() as connection:
        connection.exec_driver_sql("SELECT 1")

LoggingInstrumentor().instrument(set_logging_format=True, logging_format="own format: %(message)s")
logging.getLogger("shop").warning("closed")
