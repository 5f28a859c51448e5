"""The attributes of OpenTelemetry's semantic conventions that have had several names, up to version 1.46.

The newest name comes first, and the first one that is set counts. native/src/conventions.rs and ui/src/conventions.ts
have some of these lists, and tests/native/test_conventions.py proves that they agree.
"""

from collections.abc import Iterable, Mapping

ENVIRONMENT = ("deployment.environment.name", "deployment.environment")
FAAS_INSTANCE = ("faas.instance.id", "faas.instance")
POD_VOLUME = ("k8s.pod.volume.name", "k8s.volume.name")
SYSTEM_DEVICE = ("system.device.name", "system.device")
CPU_MODE = ("cpu.mode", "system.cpu.state")
REVISION = ("vcs.ref.head.revision", "vcs.repository.ref.revision")
SCOPE_NAME = ("otel.scope.name", "otel.library.name")
SCOPE_VERSION = ("otel.scope.version", "otel.library.version")

SERVER_SERVICE = ("server.service.name", "service.peer.name", "peer.service")
SERVER_NAMESPACE = ("server.service.namespace", "service.peer.namespace")
CLIENT_SERVICE = ("client.service.name", "service.peer.name", "peer.service")
CLIENT_NAMESPACE = ("client.service.namespace", "service.peer.namespace")
SERVER_ADDRESS = ("server.address", "net.peer.name")
"""On the span of a client, like SERVER_PORT."""
SERVER_PORT = ("server.port", "net.peer.port")
OWN_ADDRESS = ("server.address", "net.host.name", "http.server_name")
"""On the span of a server, like OWN_PORT."""
OWN_PORT = ("server.port", "net.host.port")
CLIENT_ADDRESS = ("client.address", "http.client_ip")
PEER_ADDRESS = ("network.peer.address", "net.sock.peer.addr", "net.peer.ip")
PEER_PORT = ("network.peer.port", "net.sock.peer.port")
LOCAL_ADDRESS = ("network.local.address", "net.sock.host.addr", "net.host.ip")
LOCAL_PORT = ("network.local.port", "net.sock.host.port")
PROTOCOL_NAME = ("network.protocol.name", "net.protocol.name")
PROTOCOL_VERSION = ("network.protocol.version", "net.protocol.version", "http.flavor")
TRANSPORT = ("network.transport", "net.transport")

HTTP_METHOD = ("http.request.method", "http.method")
HTTP_STATUS = ("http.response.status_code", "http.status_code")
REQUEST_SIZE = ("http.request.body.size", "http.request_content_length")
RESPONSE_SIZE = ("http.response.body.size", "http.response_content_length")
URL = ("url.full", "http.url")
URL_PATH = ("url.path", "http.target")
URL_QUERY = ("url.query", "http.target")
URL_SCHEME = ("url.scheme", "http.scheme")
USER_AGENT = ("user_agent.original", "http.user_agent")

RPC_SYSTEM = ("rpc.system.name", "rpc.system")
RPC_STATUS = (
    "rpc.status_code",
    "rpc.response.status_code",
    "rpc.grpc.status_code",
    "rpc.connect_rpc.error_code",
    "rpc.jsonrpc.error_code",
    "grpc.status_code",  # a tag of Envoy and Zipkin
)
RPC_MESSAGE_TYPE = ("rpc.message.type", "message.type")

DB_SYSTEM = ("db.system.name", "db.system")
DB_NAMESPACE = ("db.namespace", "db.name")
DB_QUERY = ("db.query.text", "db.statement")
DB_OPERATION = ("db.operation.name", "db.operation")
DB_COLLECTION = ("db.collection.name", "db.mongodb.collection")
DB_POOL = ("db.client.connection.pool.name", "pool.name")

MESSAGING_SYSTEM = ("messaging.system.name", "messaging.system")
MESSAGING_OPERATION = ("messaging.operation.type", "messaging.operation")
DESTINATION = ("messaging.destination.name", "messaging.destination")
TEMPORARY_DESTINATION = ("messaging.destination.temporary", "messaging.temp_destination")
PARTITION = ("messaging.destination.partition.id", "messaging.kafka.destination.partition")
CONSUMER_GROUP = ("messaging.consumer.group.name", "messaging.kafka.consumer.group", "messaging.rocketmq.client_group")
BROKER_CLUSTER = ("kafka.cluster.id", "rabbitmq.cluster.name", "messaging.kafka.cluster.id")
BROKER_NAMESPACE = ("rabbitmq.vhost.name", "rocketmq.namespace", "messaging.rocketmq.namespace")
ROUTING_KEY = (
    "rabbitmq.destination.routing_key",
    "messaging.rabbitmq.destination.routing_key",
    "messaging.rabbitmq.routing_key",
)
KAFKA_OFFSET = ("kafka.offset", "messaging.kafka.offset", "messaging.kafka.message.offset")
KAFKA_KEY = ("kafka.message.key", "messaging.kafka.message.key")

MODEL_PROVIDER = ("gen_ai.provider.name", "gen_ai.system")
INPUT_TOKENS = ("gen_ai.usage.input_tokens", "gen_ai.usage.prompt_tokens")
OUTPUT_TOKENS = ("gen_ai.usage.output_tokens", "gen_ai.usage.completion_tokens")
FLAG_VARIANT = ("feature_flag.result.variant", "feature_flag.variant")
CODE_FILE = ("code.file.path", "code.filepath")
CODE_FUNCTION = ("code.function.name", "code.function", "code.namespace")
CODE_LINE = ("code.line.number", "code.lineno")

ALL: Mapping[str, tuple[str, ...]] = {name: keys for name, keys in dict(globals()).items() if name.isupper()}


def first_value(attributes: Mapping[str, str], keys: Iterable[str]) -> str:
    """Return the first value of some attributes that is not empty. `span_columns.first_attribute` does so in SQL."""
    return next(filter(None, map(attributes.get, keys)), "")
