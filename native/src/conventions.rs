//! The attributes of OpenTelemetry's semantic conventions that have had several names, up to version 1.46.
//!
//! The newest name comes first, and the first one that is set counts. `spanhouse_storage.semantics.conventions` has the same
//! lists for Python, which tests/native/test_conventions.py proves.

macro_rules! conventions {
    ($($(#[$comment:meta])* $name:ident = $keys:expr;)*) => {
        $($(#[$comment])* pub const $name: &[&str] = &$keys;)*
        pub const ALL: &[(&str, &[&str])] = &[$((stringify!($name), $name)),*];
    };
}

conventions! {
    ENVIRONMENT = ["deployment.environment.name", "deployment.environment"];

    SERVER_SERVICE = ["server.service.name", "service.peer.name", "peer.service"];
    SERVER_NAMESPACE = ["server.service.namespace", "service.peer.namespace"];
    CLIENT_SERVICE = ["client.service.name", "service.peer.name", "peer.service"];
    CLIENT_NAMESPACE = ["client.service.namespace", "service.peer.namespace"];
    /// On the span of a client.
    SERVER_ADDRESS = ["server.address", "net.peer.name"];
    PEER_ADDRESS = ["network.peer.address", "net.sock.peer.addr", "net.peer.ip"];

    HTTP_METHOD = ["http.request.method", "http.method"];
    HTTP_STATUS = ["http.response.status_code", "http.status_code"];
    URL = ["url.full", "http.url"];
    URL_PATH = ["url.path", "http.target"];
    URL_SCHEME = ["url.scheme", "http.scheme"];

    RPC_SYSTEM = ["rpc.system.name", "rpc.system"];
    /// The last one is a tag of Envoy and Zipkin.
    RPC_STATUS = [
        "rpc.status_code",
        "rpc.response.status_code",
        "rpc.grpc.status_code",
        "rpc.connect_rpc.error_code",
        "rpc.jsonrpc.error_code",
        "grpc.status_code",
    ];
    RPC_MESSAGE_TYPE = ["rpc.message.type", "message.type"];

    DB_SYSTEM = ["db.system.name", "db.system"];
    DB_NAMESPACE = ["db.namespace", "db.name"];
    DB_QUERY = ["db.query.text", "db.statement"];
    DB_OPERATION = ["db.operation.name", "db.operation"];

    MESSAGING_SYSTEM = ["messaging.system.name", "messaging.system"];
    MESSAGING_OPERATION = ["messaging.operation.type", "messaging.operation"];
    DESTINATION = ["messaging.destination.name", "messaging.destination"];
    TEMPORARY_DESTINATION = ["messaging.destination.temporary", "messaging.temp_destination"];
    BROKER_CLUSTER = ["kafka.cluster.id", "rabbitmq.cluster.name", "messaging.kafka.cluster.id"];
    /// The part of a broker within which the name of a queue is unique.
    BROKER_NAMESPACE = ["rabbitmq.vhost.name", "rocketmq.namespace", "messaging.rocketmq.namespace"];
    ROUTING_KEY = [
        "rabbitmq.destination.routing_key",
        "messaging.rabbitmq.destination.routing_key",
        "messaging.rabbitmq.routing_key",
    ];
}
