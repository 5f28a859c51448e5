//! What a span does with messages, by current and earlier semantic conventions.

use std::borrow::Cow;
use std::sync::LazyLock;

use foldhash::HashMap;
use regex_lite::Regex;

use super::span::Kind;
use crate::attributes::Attributes;

pub const OPERATION_TYPE: &str =
    "Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5)";

const OPERATION_KEYS: [&str; 4] =
    ["messaging.operation.type", "messaging.operation", "messaging.operation.name", "rpc.method"];
const TEMPORARY_KEYS: [&str; 3] =
    ["messaging.destination.temporary", "messaging.destination.anonymous", "messaging.temp_destination"];

/// Names that brokers and client libraries generate for temporary queues.
static GENERATED_NAME: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = concat!(
        r"(^|[:/])(amq\.(gen-|rabbitmq\.reply-to)|ID:|#P2P/[QT]TMP/)|^_INBOX\.|^AMQ\.[0-9A-F]{16}|spring\.gen-",
        r"|\.anonymous\.[\w-]{22}$|[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}",
    );
    Regex::new(pattern).expect("the pattern is valid")
});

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
}

impl<'a> Message<'a> {
    /// Describes a span of the kind CLIENT, PRODUCER or CONSUMER.
    pub fn of(attributes: &Attributes<'a>, kind: Kind, queues: &mut QueueNames) -> Self {
        let destination = attributes.first_text(&["messaging.destination.name", "messaging.destination"]);
        let is_messaging = destination.is_some() || attributes.first_text(&["messaging.system"]).is_some();
        if !is_messaging && kind != Kind::Consumer {
            return Self::default();
        }
        let operation_keys = if kind == Kind::Consumer { &OPERATION_KEYS[..3] } else { &OPERATION_KEYS };
        let operation = match parse_operation(&attributes.first_text(operation_keys).unwrap_or_default()) {
            _ if !is_messaging => Operation::None,
            Operation::Receive | Operation::Process | Operation::Settle if kind == Kind::Producer => Operation::Send,
            operation => operation,
        };
        let has_value = |key, value: &[u8]| attributes.first_text(&[key]).is_some_and(|text| *text == *value);
        let queue = attributes.first_text(&["messaging.destination.template"]).or_else(|| {
            let is_temporary = TEMPORARY_KEYS.iter().any(|key| has_value(key, b"true"))
                || destination.as_ref().is_some_and(|name| queues.is_generated(name));
            if is_temporary { Some(b"(temporary)".into()) } else { destination }
        });
        Self { operation, queue, is_empty_batch: has_value("messaging.batch.message_count", b"0") }
    }
}

fn parse_operation(name: &[u8]) -> Operation {
    match name.to_ascii_lowercase().as_slice() {
        b"receive" | b"receive_deferred" | b"receivemessage" | b"poll" | b"pull" | b"peek" => Operation::Receive,
        b"settle" | b"ack" | b"nack" | b"modack" | b"reject" | b"complete" | b"abandon" | b"defer" => Operation::Settle,
        b"dead_letter" | b"deletemessage" | b"deletemessagebatch" | b"changemessagevisibility" => Operation::Settle,
        b"checkpoint" | b"renew_message_lock" | b"accept_session" => Operation::Settle,
        b"process" | b"deliver" | b"consume" => Operation::Process,
        b"create" => Operation::Create,
        _ => Operation::Send,
    }
}

/// Remembers for each name of a queue whether it is generated, because the regular expression is slow.
#[derive(Default)]
pub struct QueueNames(HashMap<Vec<u8>, bool>);

impl QueueNames {
    fn is_generated(&mut self, name: &[u8]) -> bool {
        if let Some(&is_generated) = self.0.get(name) {
            return is_generated;
        }
        let is_generated = GENERATED_NAME.is_match(&String::from_utf8_lossy(name));
        self.0.insert(name.to_vec(), is_generated);
        is_generated
    }
}
