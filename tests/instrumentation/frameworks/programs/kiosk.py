"""Requests whose views raise exceptions. The path has the framework, the kind of exception and the status code."""

import asyncio

import fastapi
import flask
from django.conf import settings
from django.core import exceptions
from django.http import Http404, HttpResponse
from django.test import AsyncClient, Client
from django.urls import path
from fastapi.testclient import TestClient
from opentelemetry import trace

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="-")
DJANGO_ERRORS = {400: exceptions.BadRequest, 403: exceptions.PermissionDenied, 404: Http404}
CASES = ["rejected/400", "rejected/403", "rejected/404", "crashed/409", "crashed/500", "marked/409"]


def view(kind, rejection):
    if kind == "crashed":
        raise KeyError("paper")
    trace.get_current_span().set_status(trace.StatusCode.ERROR if kind == "marked" else trace.StatusCode.UNSET)
    raise rejection


def django_view(_request, framework, kind, code):
    if kind == "marked":
        trace.get_current_span().set_status(trace.StatusCode.ERROR)
        return HttpResponse(status=code)
    return view(kind, DJANGO_ERRORS.get(code))


def handler500(request):
    return HttpResponse(status=int(request.path[-3:]))


urlpatterns = [path("<framework>/<kind>/<int:code>", django_view)]

flask_app = flask.Flask(__name__)
flask_app.get("/flask/<kind>/<int:code>")(lambda kind, code: view(kind, flask_app.aborter.mapping[code]))
flask_app.register_error_handler(500, lambda _error: ("", int(flask.request.path[-3:])))

fastapi_app = fastapi.FastAPI()
fastapi_app.add_exception_handler(Exception, lambda request, _: fastapi.Response(None, int(request.url.path[-3:])))


@fastapi_app.get("/fastapi/{kind}/{code}")
async def fastapi_view(kind: str, code: int):
    view(kind, fastapi.HTTPException(code))


for case in CASES:
    Client(raise_request_exception=False).get(f"/django/{case}", REQUEST_URI=f"/django/{case}")
    asyncio.run(AsyncClient(raise_request_exception=False).get(f"/django-asgi/{case}"))
    flask_app.test_client().get(f"/flask/{case}")
    TestClient(fastapi_app, raise_server_exceptions=False).get(f"/fastapi/{case}")
