"""Spanhouse, with the changes of its span tables repeated on a second shard, as a `Replicated` database does.

`python -m tests.engines.replicating` takes the URL of that shard from SECOND_SHARD.
"""

import os
import re
import runpy

import httpx2
from clickhouse_connect.driver.httpclient import HttpClient

_CHANGE = re.compile(r"(CREATE TABLE|EXCHANGE|DROP TABLE|ALTER TABLE) .*spans_v2")
_command = HttpClient.command


def command(client, sql, *arguments, **options):
    result = _command(client, sql, *arguments, **options)
    if _CHANGE.match(sql):
        httpx2.post(os.environ["SECOND_SHARD"], content=sql, trust_env=False, timeout=None).raise_for_status()
    return result


if __name__ == "__main__":
    HttpClient.command = command
    runpy.run_module("spanhouse_cli", run_name="__main__")
