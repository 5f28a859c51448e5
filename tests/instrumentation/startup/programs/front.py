"""A shop window in Flask that asks the catalogue, by requests and by httpx2."""

import os
import sys

import httpx2
import requests
from flask import Flask

app = Flask(__name__)


@app.get("/window/<article>")
def window(article: str) -> str:
    url = f"{os.environ['CATALOGUE']}/articles/{article}"
    return requests.get(url).text + httpx2.get(url, timeout=None).text


if __name__ == "__main__":
    app.run("127.0.0.1", int(sys.argv[1]))
