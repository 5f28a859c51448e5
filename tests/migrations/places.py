"""The three places of a store, for earlier releases to write to: the embedded engine, a server, and two shards."""

from contextlib import closing, contextmanager, nullcontext

from spanhouse_storage import EmbeddedConfig, StoreConfig, open_store

from tests.support.profile_server import ProfileServer
from tests.support.shard_servers import ShardServers


class Place:
    """flags: those of a server that uses the store. open: opens it in this process, while no server has it."""

    def __init__(self, data, flags, open_, replicating=nullcontext):
        self.data, self.flags, self._open, self._replicating = data, flags, open_, replicating

    @contextmanager
    def open(self):
        with self._replicating(), self._open() as store:
            yield store


@contextmanager
def running_place(kind, directory, source):
    """Provide a place without data. source: the PYTHONPATH of the release that creates the schema of shards."""
    data = directory / "data"
    if kind == "embedded":
        config = StoreConfig(engine=EmbeddedConfig(path=data / "engine"))
        yield Place(data, [], lambda: closing(open_store(config)))
    elif kind == "server":
        with ProfileServer(directory / "server", has_schema=False) as server:
            yield Place(data, server.flags(), server.open)
    else:  # without its native module, a release only writes to a cluster that uses one shard
        with ShardServers(directory / "shards", used=1 if kind == "one used shard" else 2, source=source) as shards:
            yield Place(data, shards.flags, shards.open, shards.replicating_schema)
