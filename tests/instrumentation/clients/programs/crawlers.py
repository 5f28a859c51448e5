"""Requests of httplib2, Tornado and Scrapy. The arguments are the server's address and Scrapy's settings as JSON."""

import asyncio
import gc
import json
import sys

import httplib2
import scrapy
from cases import case, run_cases
from scrapy.crawler import CrawlerProcess
from tornado.httpclient import AsyncHTTPClient

URL = f"http://{sys.argv[1]}"


@case
def crawl():
    pages = []

    class Spider(scrapy.Spider):
        name = "tea"
        start_urls = (f"{URL}/302",)

        def parse(self, response):
            pages.append((response.text, repr(response.request.headers)))
            for path in ("/500", "/hang-up"):
                yield scrapy.Request(URL + path)

    settings = {"LOG_LEVEL": "CRITICAL", "RETRY_TIMES": 1, "COOKIES_ENABLED": False, "EXTENSIONS_BASE": {}}
    process = CrawlerProcess(settings | json.loads(sys.argv[2]))
    process.crawl(Spider)
    process.start()
    return pages


@case
def httplib2_request():
    return httplib2.Http().request(URL)[1]


@case
async def tornado_headers():
    headers = {"Tag": "a"}
    response = await AsyncHTTPClient().fetch(URL, headers=headers, raise_error=False)
    return response.body, headers


@case
async def tornado_cancelled():
    AsyncHTTPClient().fetch(f"{URL}/verbatim").cancel()
    return (await AsyncHTTPClient().fetch(URL)).code


@case
async def tornado_ignored_error():
    messages = []
    asyncio.get_running_loop().set_exception_handler(lambda _loop, details: messages.append(details["message"]))
    await asyncio.wait([AsyncHTTPClient().fetch(f"{URL}/500")])
    while not messages:
        await asyncio.sleep(0.05)
        gc.collect()
    return messages


run_cases()
