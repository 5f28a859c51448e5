"""ASGI frameworks behind a dispatcher, which chooses by a header, and creates a span first if there is a query."""

import asyncio

import blacksheep
import falcon.asgi
import fastapi
import litestar
import quart
import sanic
from datasette.app import Datasette
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.http import HttpResponse
from django.urls import path
from plain import work
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route


async def view(number: int) -> str:
    work()
    return "tea"


class Orders:
    async def on_get(self, *_, number):
        work()


settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="-")
urlpatterns = [path("orders/<number>", lambda *_, **__: HttpResponse(work()))]
applications = {
    "blacksheep": blacksheep.Application(),
    "datasette": Datasette().app(),
    "django": get_asgi_application(),
    "falcon": falcon.asgi.App(),
    "fastapi": fastapi.FastAPI(),
    "litestar": litestar.Litestar([litestar.get("/orders/{number:int}")(view)]),
    "quart": quart.Quart(__name__),
    "sanic": sanic.Sanic("shop"),
    "starlette": Starlette(routes=[Route("/orders/{number}", lambda _: Response(work()))]),
}
applications["blacksheep"].router.add_get("/orders/{number}", view)
applications["falcon"].add_route("/orders/{number}", Orders())
applications["fastapi"].get("/orders/{number}")(view)
applications["quart"].get("/orders/<number>")(view)
applications["sanic"].get("/orders/<number:int>", name="order")(lambda _, number: sanic.json(work()))


@applications["quart"].websocket("/echo/<room>")
async def echo(room):
    await quart.websocket.send(await quart.websocket.receive())


async def application(scope, receive, send):
    if scope["type"] == "lifespan":
        await asyncio.gather(applications["blacksheep"].start(), applications["sanic"](scope, receive, send))
        return
    if scope["query_string"]:
        work()
    await applications[dict(scope["headers"])[b"framework"].decode()](scope, receive, send)
