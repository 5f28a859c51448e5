"""Requests with baggage to the test's server, under a private name and under public ones."""

import asyncio
import http.client
import socket
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from json import dumps

import aiohttp
import grpc
import httpx
import requests
import urllib3
from opentelemetry import baggage, context

PORT = sys.argv[1]
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda _host, *args, **kwargs: resolve("127.0.0.1", *args, **kwargs)


def with_http_client(url):
    connection = http.client.HTTPConnection(url.split("/")[2])
    connection.request("GET", "/")
    return connection.getresponse().read().decode()


async def with_aiohttp(url):
    connector = aiohttp.TCPConnector(resolver=aiohttp.ThreadedResolver())
    async with aiohttp.ClientSession(connector=connector) as session, session.get(url) as response:
        return await response.text()


async def with_aio_grpc(address):
    async with grpc.aio.insecure_channel(address) as channel:
        return await channel.unary_unary("/shop/Echo")(b"")


def call_grpc():
    def echo(_request, call):
        return dumps(dict(call.invocation_metadata())).encode()

    server = grpc.server(ThreadPoolExecutor())
    server.add_generic_rpc_handlers(
        [grpc.method_handlers_generic_handler("shop", {"Echo": grpc.unary_unary_rpc_method_handler(echo)})]
    )
    address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.start()
    responses = [grpc.insecure_channel(address).unary_unary("/shop/Echo")(b""), asyncio.run(with_aio_grpc(address))]
    server.stop(0)
    return [response.decode() for response in responses]


CLIENTS = {
    "http.client": with_http_client,
    "urllib": lambda url: urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url).read().decode(),
    "urllib3": lambda url: urllib3.request("GET", url).data.decode(),
    "requests": lambda url: requests.get(url, proxies={"http": ""}).text,
    "httpx": lambda url: httpx.get(url, follow_redirects=True, trust_env=False).text,
    "aiohttp": lambda url: asyncio.run(with_aiohttp(url)),
}
URLS = {
    "private": f"http://cart:{PORT}/",
    "listed": f"http://cart.shop.example:{PORT}/",
    "public": f"http://pay.example:{PORT}/",
    "redirected": f"http://cart:{PORT}/away",
}

for name, value in {"user.email": "al@shop.example", "plan": "gold", "region": "north"}.items():
    context.attach(baggage.set_baggage(name, value))
results = {client: {kind: send(url) for kind, url in URLS.items()} for client, send in CLIENTS.items()}
print(dumps({**results, "grpc": call_grpc()}))
