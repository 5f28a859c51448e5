"""Requests of HTTP clients to the server whose address is the argument. It responds with the request."""

import http.client
import io
import socket
import sys
import urllib.request
import xmlrpc.client
from collections import UserDict
from contextlib import closing

import aiohttp
import botocore.session
import httpx
import requests
import urllib3
from cases import case, run_cases
from opentelemetry import baggage, context

ADDRESS = sys.argv[1]
URL = f"http://{ADDRESS}"
REPEATED = [("Tag", "a"), ("Tag", "b")]
TRACEPARENT = f"00-{'1' * 32}-{'2' * 16}-01"


@case
def urllib3_pool_headers():
    pool = urllib3.connection_from_url(URL, headers={"Authorization": "Bearer example"})
    responses = [pool.urlopen("GET", "/"), pool.urlopen("GET", "/", None, None), pool.urlopen("GET", "/", headers={})]
    return [response.data for response in responses], pool.headers


@case
def urllib3_kinds_of_headers():
    pool = urllib3.connection_from_url(URL)
    kinds = [urllib3.HTTPHeaderDict(REPEATED), UserDict(REPEATED), {"Traceparent": TRACEPARENT}]
    return [pool.urlopen("GET", "/", headers=headers).data for headers in kinds], kinds


@case
def invalid_length():
    return urllib3.request("GET", f"{URL}/length").data, urllib.request.urlopen(f"{URL}/length").read()


@case
def urllib_streamed_body():
    bodies = [io.BytesIO(b"tea"), iter([b"tea"])]
    return [urllib.request.urlopen(urllib.request.Request(URL, body, {"Content-Length": 3})).read() for body in bodies]


@case
def urllib_default_timeout():
    socket.setdefaulttimeout(321)
    with urllib.request.urlopen(URL) as response:
        socket.setdefaulttimeout(None)
        return response.fp.raw._sock.gettimeout(), response.read()


@case
def urllib_opener_headers():
    opener = urllib.request.build_opener()
    opener.addheaders = [("Content-type", "text/plain"), *REPEATED]
    return opener.open(URL, b"tea").read()


@case
def urllib_redirect():
    request = urllib.request.Request(f"{URL}/302")
    return urllib.request.urlopen(request).read(), request.header_items()


@case
def urllib_error_fails():
    urllib.request.urlopen(f"{URL}/500")


@case
def urllib_custom_response():
    class Handler(urllib.request.BaseHandler):
        def memory_open(self, _request):
            return io.BytesIO(b"tea")

    return urllib.request.build_opener(Handler).open("memory:tea").read()


@case
def requests_unprepared_fails():
    requests.Session().send(requests.Request(url=URL))


@case
def requests_custom_response():
    class Adapter(requests.adapters.BaseAdapter):
        def send(self, _request, **_options):
            return requests.Response()

    session = requests.Session()
    session.mount("memory:", Adapter())
    return session.get("memory:tea").status_code


@case
def requests_baggage():
    token = context.attach(baggage.set_baggage("region", "north"))
    text = requests.get(URL, headers={"Baggage": "tenant=7"}).text
    context.detach(token)
    return text.replace(",region=north", "")


@case
def signed_context():
    headers = {"traceparent": TRACEPARENT, "Authorization": "AWS4-HMAC-SHA256 SignedHeaders=host;traceparent"}
    return requests.get(f"{URL}/verbatim", headers=headers).text


@case
async def httpx_keyword():
    request = httpx.Request("GET", URL, headers=REPEATED)
    response = await httpx.AsyncHTTPTransport().handle_async_request(request=request)
    return await response.aread(), httpx.HTTPTransport().handle_request(request=request).read()


@case
async def aiohttp_headers():
    async with aiohttp.ClientSession(headers={"Key": "1"}) as session, session.get(URL, headers=REPEATED) as response:
        return await response.text(), session.headers


def create_aws_client(service):
    keys = {"aws_access_key_id": "example", "aws_secret_access_key": "example"}
    return botocore.session.Session().create_client(service, "eu-west-1", endpoint_url=URL, **keys)


@case
def lambda_payload():
    request = create_aws_client("lambda").invoke(FunctionName="brew", Payload='{"price":1.10}')["Payload"].read()
    return request.splitlines()[-1]


@case
def sns_attributes():
    attributes = {}
    create_aws_client("sns").publish(TopicArn="tea", Message="ready", MessageAttributes=attributes)
    return attributes


def get(path, **headers):
    with closing(http.client.HTTPConnection(ADDRESS)) as connection:
        connection.request("GET", path, headers=headers)
        return connection.getresponse().read(), headers


@case
def http_client():
    return get("/tea?size=2", Tag="a"), get("/500"), get(f"{URL}/proxied"), get("*")


@case
def http_client_steps():
    with closing(http.client.HTTPConnection(ADDRESS)) as connection:
        connection.putrequest("POST", "/")
        for name, value in [*REPEATED, ("Content-Length", 3)]:
            connection.putheader(name, value)
        connection.endheaders()
        connection.send(b"tea")
        return connection.getresponse().read(), sorted(vars(connection))


@case
def http_client_own_context():
    return get("/verbatim", Traceparent=TRACEPARENT)


@case
def http_client_without_response_fails():
    get("/hang-up")


@case
def xmlrpc_call():
    return xmlrpc.client.ServerProxy(URL).brew("tea")


@case
def excluded_urls():
    url = f"{URL}/verbatim?excluded"
    return urllib.request.urlopen(url).read(), urllib3.request("GET", url).data, get("/verbatim?hidden")


@case
def instrumented_again():
    from opentelemetry.instrumentation.requests import RequestsInstrumentor
    from opentelemetry.instrumentation.urllib import URLLibInstrumentor
    from opentelemetry.instrumentation.urllib3 import URLLib3Instrumentor

    for instrumentor in (RequestsInstrumentor(), URLLibInstrumentor(), URLLib3Instrumentor()):
        if instrumentor.is_instrumented_by_opentelemetry:
            instrumentor.uninstrument()
        instrumentor.instrument()
    return requests.get(URL).text, urllib.request.urlopen(URL).read(), urllib3.request("GET", URL).data


run_cases()
