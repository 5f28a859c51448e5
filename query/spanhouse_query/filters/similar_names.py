"""Names that a user may have meant by an attribute that no data has."""

import re
from collections.abc import Sequence
from difflib import get_close_matches

from spanhouse_query.filters.log_keys import ID_KEYS, STACK_KEYS

# Names for the same thing: the current one of the semantic conventions, former ones, and those of other tools.
_SYNONYMS = [
    names.split()
    for names in (
        "http.response.status_code http.status_code status_code status",
        "http.request.method http.method",
        "http.request.body.size http.request_content_length",
        "http.response.body.size http.response_content_length",
        "url.full http.url",
        "url.path http.target",
        "url.query http.target",
        "url.scheme http.scheme",
        "user_agent.original http.user_agent",
        "client.address http.client_ip",
        "server.address net.peer.name net.host.name http.host http.server_name",
        "server.port net.peer.port net.host.port",
        "network.peer.address net.sock.peer.addr net.peer.ip",
        "network.peer.port net.sock.peer.port",
        "network.local.address net.sock.host.addr net.host.ip",
        "network.local.port net.sock.host.port",
        "network.protocol.name net.protocol.name",
        "network.protocol.version net.protocol.version http.flavor",
        "network.transport net.transport",
        "db.system.name db.system db.type",
        "db.query.text db.statement sql.query jdbc.query",
        "db.namespace db.name db.instance db.redis.database_index",
        "db.operation.name db.operation",
        "db.collection.name db.sql.table db.mongodb.collection db.cassandra.table db.cosmosdb.container",
        "messaging.destination.name messaging.destination",
        "messaging.operation.type messaging.operation",
        "messaging.consumer.group.name messaging.kafka.consumer.group messaging.rocketmq.client_group",
        "messaging.destination.partition.id messaging.kafka.destination.partition",
        "messaging.kafka.offset messaging.kafka.message.offset",
        "rpc.system.name rpc.system",
        "rpc.response.status_code rpc.grpc.status_code rpc.jsonrpc.error_code rpc.connect_rpc.error_code",
        "gen_ai.request.model llm.model_name embedding.model_name",
        "gen_ai.provider.name gen_ai.system llm.provider llm.system",
        "gen_ai.usage.input_tokens gen_ai.usage.prompt_tokens llm.token_count.prompt",
        "gen_ai.usage.output_tokens gen_ai.usage.completion_tokens llm.token_count.completion",
        "code.file.path code.filepath",
        "code.function.name code.function code.namespace",
        "code.line.number code.lineno",
        "deployment.environment.name deployment.environment env",
        "service.peer.name peer.service",
        "user.id enduser.id",
        "exception.message error.message",
        "exception.type error.type",
        "operation name resource_name operation_name",
        "service service_name app application",
        *map(" ".join, (("exception.stacktrace", *STACK_KEYS), *ID_KEYS.values())),
    )
]
_SEPARATORS = re.compile(r"[\W_]+")
# Comparing two names takes 0.1 ms.
_MAX_CANDIDATES = 1000
_MAX_NAMES = 3


def find_similar_names(key: str, candidates: Sequence[str]) -> list[str]:
    """Return the candidates that are most likely meant by a key. candidates: the most frequent first."""
    synonyms = {name for names in _SYNONYMS if key in names for name in names}
    words = _words(key)
    same = [name for name in candidates if name in synonyms or "".join(_words(name)) == "".join(words)]
    longer = [name for name in candidates if f" {' '.join(words)} " in f" {' '.join(_words(name))} "]
    names = same or [*longer, *get_close_matches(key, candidates[:_MAX_CANDIDATES], cutoff=0.7)]
    return list(dict.fromkeys(names))[:_MAX_NAMES]


def _words(name: str) -> list[str]:
    return _SEPARATORS.sub(" ", name.lower()).split()
