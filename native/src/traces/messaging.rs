//! What a span does with messages, by current and earlier semantic conventions.

use std::borrow::Cow;

use super::queue_names::infer_queue;
use super::span::{Content, Header, Kind, Status};
use crate::attributes::Attributes;
use crate::conventions::{
    BROKER_CLUSTER, BROKER_NAMESPACE, DESTINATION, MESSAGING_OPERATION, MESSAGING_SYSTEM, TEMPORARY_DESTINATION,
};

pub const OPERATION_TYPE: &str =
    "Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5)";

/// Separates a queue from its broker (`spanhouse_calls.qualified_names`).
pub const BROKER_MARK: &[u8] = b"\x1fbroker=";
pub const TEMPORARY_QUEUE: &[u8] = b"(temporary)";
/// Separates a broker from its namespace.
const NAMESPACE_SEPARATOR: &[u8] = b"\x1f";

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Operation {
    #[default]
    None,
    Create,
    Send,
    Receive,
    Process,
    Settle,
}

#[derive(Default)]
pub struct Message<'a> {
    pub operation: Operation,
    pub queue: Option<Cow<'a, [u8]>>,
    pub is_empty_batch: bool,
    /// Whether the span only polls in vain, or acknowledges a message.
    pub is_idle: bool,
}

impl<'a> Message<'a> {
    /// Describes a span of the kind CLIENT, PRODUCER or CONSUMER.
    pub fn of(span: &Header<'a>, content: &Content<'a>) -> Self {
        let (attributes, kind) = (&content.attributes, span.kind);
        let destination = attributes.first_text(DESTINATION);
        let is_messaging = destination.is_some() || attributes.first_text(MESSAGING_SYSTEM).is_some();
        if !is_messaging && kind == Kind::Client {
            return Self::default();
        }
        let has_value = |key, value: &[u8]| attributes.first_text(&[key]).is_some_and(|text| *text == *value);
        let queue = attributes.first_text(&["messaging.destination.template"]).or_else(|| {
            let is_temporary = TEMPORARY_DESTINATION.iter().any(|key| has_value(key, b"true"))
                || has_value("messaging.destination.anonymous", b"true")
                || destination.as_deref().is_some_and(is_generated);
            if is_temporary { Some(TEMPORARY_QUEUE.into()) } else { destination }
        });
        let other_keys: &[&str] = if kind == Kind::Consumer {
            &["messaging.operation.name"]
        } else {
            &["messaging.operation.name", "rpc.method"]
        };
        let name = attributes.first_text(MESSAGING_OPERATION).or_else(|| attributes.first_text(other_keys));
        let name = name.unwrap_or_default().to_ascii_lowercase();
        let operation = match parse_operation(&name) {
            _ if !is_messaging => Operation::None,
            Operation::Receive | Operation::Process | Operation::Settle if kind == Kind::Producer => Operation::Send,
            Operation::Send if kind == Kind::Client && !name.is_empty() => parse_method(&name, queue.is_some()),
            Operation::Send if kind == Kind::Client && names_settlement(span, queue.as_deref()) => Operation::Settle,
            operation => operation,
        };
        // The instrumentation of botocore shows an empty poll only by the missing id of a message.
        let is_empty_poll = kind != Kind::Consumer
            && has_value("rpc.method", b"ReceiveMessage")
            && span.scope.name.windows(8).any(|text| text == b"botocore")
            && content.status != Status::Error
            && attributes.first_text(&["messaging.message.id"]).is_none();
        let queue = queue.map(|queue| with_broker(queue, attributes)).or_else(|| infer_queue(span, content));
        let is_empty_batch = is_empty_poll || has_value("messaging.batch.message_count", b"0");
        // This instrumentation gives its polls no attributes, and each message a span.
        let is_bare_poll = span.name == b"recv" && span.scope.name.ends_with(b"confluent_kafka");
        let only_settles = kind == Kind::Consumer && operation == Operation::Settle;
        let is_idle = operation == Operation::Receive && is_empty_batch || is_bare_poll || only_settles;
        Self { operation, queue, is_empty_batch, is_idle }
    }

    /// Returns the name of the queue without its broker.
    pub fn destination(&self) -> Option<&[u8]> {
        let queue = self.queue.as_deref()?;
        Some(&queue[..memchr::memmem::find(queue, BROKER_MARK).unwrap_or(queue.len())])
    }
}

/// Adds `system/cluster` and a namespace to the name of a queue. Addresses would not do, because each member of a
/// cluster has its own.
fn with_broker<'a>(queue: Cow<'a, [u8]>, attributes: &Attributes) -> Cow<'a, [u8]> {
    match attributes.first_text(MESSAGING_SYSTEM) {
        Some(system) if *queue != *TEMPORARY_QUEUE => {
            let cluster = attributes.first_text(BROKER_CLUSTER).unwrap_or_default();
            let namespace = attributes.first_text(BROKER_NAMESPACE).unwrap_or_default();
            let separator = if namespace.is_empty() { b"" } else { NAMESPACE_SEPARATOR };
            [&*queue, BROKER_MARK, &system, b"/", &cluster, separator, &namespace].concat().into()
        }
        _ => queue,
    }
}

/// Returns whether the name of a span is that of a settlement, with or without its queue: `basic.ack`, `ack orders`.
fn names_settlement(span: &Header, queue: Option<&[u8]>) -> bool {
    let mut words = span.name.split(|&byte| byte == b' ').filter(|&word| Some(word) != queue);
    words.next().is_some_and(|word| is_settlement(&word.to_ascii_lowercase())) && words.next().is_none()
}

/// Returns whether a method settles messages, or is another command of AMQP that moves none, such as `queue.declare`.
fn is_settlement(name: &[u8]) -> bool {
    let mut parts = name.rsplit(|byte| b"./".contains(byte));
    let (method, class) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    match (class, method) {
        (_, b"acknowledge" | b"commit" | b"basicack" | b"basicnack" | b"basicreject")
        | (b"basic", b"qos" | b"consume" | b"cancel" | b"recover")
        | (b"queue" | b"exchange", b"declare" | b"bind" | b"unbind" | b"purge" | b"delete")
        | (b"channel" | b"confirm" | b"tx", b"open" | b"close" | b"select" | b"rollback") => true,
        _ => parse_operation(method) == Operation::Settle,
    }
}

/// Returns the operation of a CLIENT span that has the name of a client library's method, such as `basic.publish`.
fn parse_method(name: &[u8], has_queue: bool) -> Operation {
    const SENDING: [&str; 12] = [
        "send", "publish", "produce", "enqueue", "schedule", "put", "push", "write", "emit", "dispatch", "request",
        "xadd",
    ];
    const RECEIVING: [&str; 5] = ["receive", "pull", "streamingpull", "fetch", "getrecords"];
    let method = name.rsplit(|byte| b"./".contains(byte)).next().unwrap_or_default();
    let begins_with = |verbs: &[&str]| verbs.iter().any(|verb| method.starts_with(verb.as_bytes()));
    if begins_with(&SENDING) {
        Operation::Send
    } else if begins_with(&RECEIVING) {
        Operation::Receive
    } else if has_queue || is_settlement(name) {
        Operation::Settle
    } else {
        Operation::None
    }
}

fn parse_operation(name: &[u8]) -> Operation {
    match name {
        b"receive" | b"receive_deferred" | b"receivemessage" | b"poll" | b"pull" | b"peek" => Operation::Receive,
        b"settle" | b"ack" | b"nack" | b"modack" | b"reject" | b"complete" | b"abandon" | b"defer" => Operation::Settle,
        b"dead_letter" | b"deletemessage" | b"deletemessagebatch" | b"changemessagevisibility" => Operation::Settle,
        b"checkpoint" | b"renew_message_lock" | b"accept_session" => Operation::Settle,
        b"process" | b"deliver" | b"consume" => Operation::Process,
        b"create" => Operation::Create,
        _ => Operation::Send,
    }
}

/// Returns whether a name looks like those that brokers and client libraries generate for temporary queues.
pub fn is_generated(name: &[u8]) -> bool {
    const PREFIXES: [&[u8]; 5] = [b"amq.gen-", b"amq.rabbitmq.reply-to", b"ID:", b"#P2P/QTMP/", b"#P2P/TTMP/"];
    const UUID: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    let is_hexadecimal = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let has_prefix = |start: usize| {
        (start == 0 || b":/".contains(&name[start - 1]))
            && PREFIXES.iter().any(|prefix| name[start..].starts_with(prefix))
    };
    let is_uuid = |text: &[u8]| {
        UUID.iter().zip(text).all(|(&form, byte)| if form == b'x' { is_hexadecimal(byte) } else { form == *byte })
    };
    let mq_digits = name.strip_prefix(b"AMQ.").and_then(<[u8]>::first_chunk::<16>);
    let suffix = name.split_last_chunk::<22>().filter(|(start, _)| start.ends_with(b".anonymous."));

    (0..name.len()).any(has_prefix)
        || name.starts_with(b"_INBOX.")
        || mq_digits.is_some_and(|digits| digits.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F')))
        || suffix.is_some_and(|(_, end)| end.iter().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte)))
        || name.windows(11).any(|text| text == b"spring.gen-")
        || name.split(|byte| !is_hexadecimal(byte)).any(|digits| digits.len() >= 32)
        || name.windows(UUID.len()).any(is_uuid)
}
