"""What a `Replicated` database does, for the shards of `ShardServers`: it repeats changes of tables on all servers.

`python -m tests.support.replicating` runs the command `spanhouse` of any release in this way. OTHER_SHARDS has the URLs
of the servers after the first.
"""

import os
import re
import runpy
from contextlib import contextmanager
from unittest import mock

import httpx2
from clickhouse_connect.driver.httpclient import HttpClient

_REPLICATED = re.compile(r"Replicated(\w*MergeTree)\('[^']*', '[^']*'(, )?")
# The other servers read the tables that all share from the first one, so only the changes of sharded ones reach them.
_CHANGE = re.compile(r"(CREATE|ALTER|DROP|EXCHANGE|DETACH|ATTACH) .*spanhouse_shard", re.DOTALL)


@contextmanager
def replicating(urls):
    run_command = HttpClient.command

    def command(client, sql, *arguments, **options):
        sql = _REPLICATED.sub(r"\1(", sql)
        result = run_command(client, sql, *arguments, **options)
        for url in urls if _CHANGE.match(sql) else ():
            response = httpx2.post(url, params={"database": "spanhouse"}, content=sql, trust_env=False, timeout=None)
            assert response.is_success, response.text
        return result

    with mock.patch.object(HttpClient, "command", command):
        yield


if __name__ == "__main__":
    with replicating(os.environ.get("OTHER_SHARDS", "").split()):
        runpy.run_module("spanhouse_cli", run_name="__main__")
