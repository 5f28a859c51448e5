"""Names that a user may have meant by an attribute that no data has."""

import re
from collections.abc import Sequence
from difflib import get_close_matches

from spanhouse_storage.semantics import conventions

from spanhouse_query.filters.log_keys import ID_KEYS, STACK_KEYS

# Names for the same thing: those of the semantic conventions, and those of other tools.
_SYNONYMS = [
    *conventions.ALL.values(),
    (*conventions.HTTP_STATUS, "status_code", "status"),
    (*conventions.SERVER_ADDRESS, *conventions.OWN_ADDRESS, "http.host"),
    (*conventions.SERVER_PORT, *conventions.OWN_PORT),
    (*conventions.DB_SYSTEM, "db.type"),
    (*conventions.DB_QUERY, "sql.query", "jdbc.query"),
    (*conventions.DB_NAMESPACE, "db.instance", "db.redis.database_index"),
    (*conventions.DB_COLLECTION, "db.sql.table", "db.cassandra.table", "db.cosmosdb.container"),
    ("gen_ai.request.model", "llm.model_name", "embedding.model_name"),
    (*conventions.MODEL_PROVIDER, "llm.provider", "llm.system"),
    (*conventions.INPUT_TOKENS, "llm.token_count.prompt"),
    (*conventions.OUTPUT_TOKENS, "llm.token_count.completion"),
    (*conventions.ENVIRONMENT, "env"),
    ("user.id", "enduser.id"),
    ("exception.message", "error.message"),
    ("exception.type", "error.type"),
    ("operation", "name", "resource_name", "operation_name"),
    ("service", "service_name", "app", "application"),
    ("exception.stacktrace", *STACK_KEYS),
    *ID_KEYS.values(),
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
