"""WSGI frameworks behind a dispatcher, which chooses by a header, and creates a span first if there is a query."""

import bottle
import falcon
import flask
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
from opentelemetry import propagate, trace
from opentelemetry.instrumentation.wsgi import OpenTelemetryMiddleware
from plain import application as plain
from plain import work
from pyramid.config import Configurator


def view(*_, **__):
    work()
    return "tea"


class Orders:
    on_get = view


def manual(environ, start_response):
    parent = propagate.extract({"traceparent": environ["HTTP_TRACEPARENT"]})
    with trace.get_tracer("manual").start_as_current_span("order", parent, trace.SpanKind.SERVER):
        return plain(environ, start_response)


settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="-")
urlpatterns = [path("orders/<number>", lambda *_, **__: HttpResponse(view()))]
pyramid = Configurator()
pyramid.add_route("order", "/orders/{number}")
pyramid.add_view(lambda request: view(), route_name="order", renderer="string")
applications = {
    "bottle": bottle.Bottle(),
    "django": get_wsgi_application(),
    "falcon": falcon.App(),
    "flask": flask.Flask(__name__),
    "manual": manual,
    "middleware": OpenTelemetryMiddleware(plain),
    "pyramid": pyramid.make_wsgi_app(),
}
applications["bottle"].get("/orders/<number>")(view)
applications["falcon"].add_route("/orders/{number}", Orders())
applications["flask"].get("/orders/<number>")(view)
applications["nested"] = OpenTelemetryMiddleware(applications["flask"])


def application(environ, start_response):
    if environ["QUERY_STRING"]:
        work()
    return applications[environ["HTTP_FRAMEWORK"]](environ, start_response)
