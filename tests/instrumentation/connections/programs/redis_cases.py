import sys

import redis
from cases import case
from opentelemetry.instrumentation.redis import RedisInstrumentor

client = redis.Redis("127.0.0.1", int(sys.argv[1]))
with case("bytes in a pipeline", "redis"):
    print(client.pipeline().execute_command(b"ECHO", "hello").execute())
with case("search result as a mapping, as in RESP3", "redis.search"):
    client.set_response_callback("FT.SEARCH", lambda _response: {"total_results": 0})
    print(client.execute_command("FT.SEARCH", "orders"))
with case("instrumented by the program too", "renamed", "PING", "PING"):
    RedisInstrumentor().instrument(request_hook=lambda span, *_: span.update_name("renamed"))
    client.ping()
    RedisInstrumentor.instrument_client(client)
    print(client.ping(), client.pipeline().ping().execute())
