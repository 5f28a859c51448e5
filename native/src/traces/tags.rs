//! The tags with which instrumentations for OpenTracing and Zipkin name databases and queues.
//!
//! The collector's transports/conventions.py adds OpenTelemetry's attributes to spans in these formats. It must agree
//! with this module, which tests/server/test_formats.py checks.

use std::borrow::Cow;

use crate::attributes::Attributes;
use crate::conventions::SERVER_SERVICE;

type Text<'a> = Cow<'a, [u8]>;

/// Tags that name a queue or topic, the most exact first.
pub const DESTINATION_TAGS: [&str; 9] = [
    "kafka.topic",
    "rabbit.queue",
    "rabbit.exchange",
    "rabbit.routing_key",
    "jms.queue",
    "jms.topic",
    "rocketmq.topic",
    "pulsar.topic",
    "message_bus.destination",
];
/// Tags that contain a statement, with the database system that they imply.
const STATEMENT_TAGS: [(&str, &str); 6] = [
    ("sql.query", "other_sql"),
    ("jdbc.query", "other_sql"),
    ("jdbc.query[0]", "other_sql"),
    ("cassandra.query", "cassandra"),
    ("mongodb.command", "mongodb"),
    ("redis.args", "redis"),
];
const SQL_SYSTEMS: [&str; 5] = ["mysql", "mariadb", "postgresql", "sqlite", "clickhouse"];

/// Returns the system of a database, and its namespace if a tag has it.
pub fn tagged_database<'a>(attributes: &Attributes<'a>) -> Option<(Text<'a>, Option<Text<'a>>)> {
    let system = match STATEMENT_TAGS.iter().find(|(key, _)| attributes.first_text(&[key]).is_some()) {
        Some((_, system)) => Text::from(system.as_bytes()),
        None => attributes.first_text(&["db.type"])?.to_ascii_lowercase().into(),
    };
    let namespace = attributes.first_text(&["cassandra.keyspace", "db.instance"]);
    if !matches!(&*system, b"sql" | b"other_sql") {
        return Some((system, namespace));
    }
    let peer = attributes.first_text(SERVER_SERVICE).unwrap_or_default().to_ascii_lowercase();
    let system = SQL_SYSTEMS.into_iter().find(|name| peer.starts_with(name.as_bytes())).unwrap_or("other_sql");
    Some((system.as_bytes().into(), namespace))
}
