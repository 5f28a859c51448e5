"""Applications that fail at the place that the path names, as in `/flask/middleware`. Each has a handler for errors."""

import asyncio
import sys

import bottle
import django.conf
import django.core.asgi
import django.core.wsgi
import django.http
import django.urls
import falcon
import fastapi
import flask
import litestar
import pyramid.config
import pyramid.events
import pyramid.httpexceptions
import quart
import starlette.applications
import starlette.middleware
import starlette.responses
import starlette.routing


class OutageError(Exception):
    """Handlers answer it with 503."""


class SoldOutError(Exception):
    """Handlers answer it with 409."""


def check(path):
    if path.endswith("/middleware"):
        raise LookupError("no price list")


def view(place):
    raise {"handled": OutageError(), "rejected": SoldOutError()}.get(place, LookupError("no price list"))


def status_of(error):
    return 503 if isinstance(error, OutageError) else 409


async def async_view(place: str) -> None:
    view(place)


def django_middleware(get_response):
    return lambda request: check(request.path) or get_response(request)


def django_view(_request, framework, place):
    return None if place == "result" else view(place)


django.conf.settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=[f"{__name__}.django_middleware"])
urlpatterns = [
    django.urls.path("<framework>/<place>", django_view),
    django.urls.path("", lambda _: django.http.HttpResponse(), name="home"),
]

flask_app = flask.Flask(__name__)
flask_app.before_request(lambda: check(flask.request.path))
flask_app.get("/flask/<place>")(lambda place: None if place == "result" else view(place))

quart_app = quart.Quart(__name__)
quart_app.before_request(lambda: check(quart.request.path))
quart_app.get("/quart/<place>")(async_view)

bottle_app = bottle.Bottle()
bottle_app.add_hook("before_request", lambda: check(bottle.request.path))
bottle_app.get("/bottle/<place>")(view)


class FalconParts:
    def process_request(self, request, _response):
        check(request.path)

    def on_get(self, _request, _response, place):
        view(place)


def answer_in_falcon(_request, response, error, _parameters):
    response.status = status_of(error)


falcon_app = falcon.App(middleware=[FalconParts()])
falcon_app.add_route("/falcon/{place}", FalconParts())


def asgi_middleware(app):
    async def call(scope, receive, send):
        check(scope["path"])
        await app(scope, receive, send)

    return call


async def starlette_view(request: fastapi.Request):
    return None if request.path_params["place"] == "result" else view(request.path_params["place"])


HANDLED = (OutageError, SoldOutError)
starlette_options = {
    "middleware": [starlette.middleware.Middleware(asgi_middleware)],
    "exception_handlers": dict.fromkeys(HANDLED, lambda _, error: fastapi.Response(None, status_of(error))),
}
fastapi_app = fastapi.FastAPI(**starlette_options)
fastapi_app.get("/fastapi/{place}")(async_view)
routes = [starlette.routing.Route("/starlette/{place}", starlette_view)]
litestar_app = litestar.Litestar(
    [litestar.get("/litestar/{place:str}")(async_view)],
    middleware=[asgi_middleware],
    exception_handlers=dict.fromkeys(HANDLED, lambda _, error: litestar.Response("", status_code=status_of(error))),
)

with pyramid.config.Configurator() as config:
    config.add_subscriber(lambda event: check(event.request.path), pyramid.events.NewRequest)
    config.add_route("work", "/pyramid/{place}")
    config.add_view(lambda request: view(request.matchdict["place"]), route_name="work")
    for kind in HANDLED:
        config.add_exception_view(lambda error, _: pyramid.httpexceptions.exception_response(status_of(error)), kind)
        falcon_app.add_error_handler(kind, answer_in_falcon)
        flask_app.register_error_handler(kind, lambda error: ("", status_of(error)))
        quart_app.register_error_handler(kind, lambda error: ("", status_of(error)))

WSGI = {"bottle": bottle_app, "falcon": falcon_app, "flask": flask_app, "pyramid": config.make_wsgi_app()}
WSGI["django"] = WSGI[""] = django.core.wsgi.get_wsgi_application()
ASGI = {"fastapi": fastapi_app, "litestar": litestar_app, "quart": quart_app}
ASGI["starlette"] = starlette.applications.Starlette(routes=routes, **starlette_options)
ASGI["django"] = django.core.asgi.get_asgi_application()


def application(environ, start_response):
    body = WSGI[environ["PATH_INFO"].split("/")[1]](environ, start_response)
    if environ["QUERY_STRING"] == "late":
        raise PermissionError("no audit log")
    return body


async def asgi(scope, receive, send):
    if scope["type"] == "http":
        await ASGI[scope["path"].split("/")[1]](scope, receive, send)


def serve_aiohttp(port):
    from aiohttp import web

    @web.middleware
    async def middleware(request, handler):
        check(request.path)
        return await handler(request)

    async def handle(request):
        return None if request.match_info["place"] == "result" else view(request.match_info["place"])

    app = web.Application(middlewares=[middleware])
    app.router.add_get("/aiohttp/{place}", handle)
    web.run_app(app, host="127.0.0.1", port=port)


async def serve_tornado(port):
    import tornado.web

    class Handler(tornado.web.RequestHandler):
        def prepare(self):
            check(self.request.path)

        def get(self, place):
            view(place)

    tornado.web.Application([("/tornado/(.*)", Handler)]).listen(port, "127.0.0.1")
    await asyncio.Event().wait()


if __name__ == "__main__":
    if sys.argv[1] == "aiohttp":
        serve_aiohttp(int(sys.argv[2]))
    else:
        asyncio.run(serve_tornado(int(sys.argv[2])))
