//! The queue of a PRODUCER or CONSUMER span that lacks the attributes of the semantic conventions.

use std::borrow::Cow;

use super::messaging::{BROKER_MARK, TEMPORARY_QUEUE, is_generated};
use super::peers::{PeerType, called_peer, named_server};
use super::span::{Content, Header, Kind};
use super::tags::DESTINATION_TAGS;
use crate::attributes::Value;
use crate::conventions::{MESSAGING_SYSTEM, ROUTING_KEY};

type Text<'a> = Cow<'a, [u8]>;

/// These replace the broker (`spanhouse_calls.qualified_names`).
const FROM_OTHER_KEY: &[u8] = b"(other key)/";
const GUESSED: &[u8] = b"(guessed)/";
/// The last words of keys such as `bullmq.queue.name`, `kafka.topic` and `message_bus.destination`.
const QUEUE_WORDS: [&[u8]; 3] = [b"queue", b"topic", b"destination"];
const OPERATIONS: [&[u8]; 7] = [b"send", b"publish", b"produce", b"enqueue", b"receive", b"process", b"consume"];

/// Returns the stored name of the queue.
pub fn infer_queue<'a>(span: &Header<'a>, content: &Content<'a>) -> Option<Text<'a>> {
    if span.kind == Kind::Client {
        return None;
    }
    let (name, origin) = match name_from_other_key(content) {
        Some(name) => (name, FROM_OTHER_KEY),
        None => (guess_name(span, content)?, GUESSED),
    };
    Some(if is_generated(&name) { TEMPORARY_QUEUE.into() } else { [&*name, BROKER_MARK, origin].concat().into() })
}

fn name_from_other_key<'a>(content: &Content<'a>) -> Option<Text<'a>> {
    let attributes = content.attributes.stored().iter();
    let texts = attributes.filter(|attribute| matches!(attribute.value, Value::String([_, ..])));
    let ranked = texts.filter_map(|attribute| Some((rank_key(attribute.key)?, attribute.value)));
    let (tag, best) = (content.attributes.first_text(&DESTINATION_TAGS), ranked.min_by_key(|&(rank, _)| rank));
    // Spring's `channel` can mean other things, so it comes last.
    tag.or(best.map(|(_, value)| value.text())).or_else(|| content.attributes.first_text(&["channel"]))
}

/// Returns the position in `QUEUE_WORDS` of the word with which a key ends, apart from `name`.
fn rank_key(key: &[u8]) -> Option<usize> {
    let last_part = |key| <[u8]>::rsplit(key, |&byte| byte == b'.').next().unwrap_or_default();
    let suffixes: [&[u8]; 4] = [b".name", b"_name", b"Name", b""];
    let word = last_part(suffixes.iter().find_map(|suffix| key.strip_suffix(*suffix))?);
    QUEUE_WORDS.iter().position(|known| known.eq_ignore_ascii_case(word))
}

fn guess_name<'a>(span: &Header<'a>, content: &Content<'a>) -> Option<Text<'a>> {
    let attributes = &content.attributes;
    let is_producer = span.kind == Kind::Producer;
    // Matching gives a consumer the queue of its producer, which a guess must not replace.
    let is_orphan = span.is_root() && content.links.is_empty();
    let has_producer = !is_producer && !is_orphan;
    let is_direct = named_server(attributes).is_some() || attributes.first_text(&["spanhouse.channel"]).is_some();
    if has_producer || is_direct {
        return None;
    }
    // These can differ from the destination of the producer, as a subscription does from its topic.
    let hint = attributes.first_text(&["messaging.source.name"]).or_else(|| attributes.first_text(ROUTING_KEY));
    let name = hint.or_else(|| name_beside_operation(span.name).map(Cow::from));
    let has_broker = attributes.first_text(MESSAGING_SYSTEM).is_some();
    // Without a broker, an address can be that of the receiver.
    let is_unknown = || has_broker || matches!(called_peer(span, attributes, None), (PeerType::None, _));
    // One node for all services would connect those that have nothing in common.
    name.or_else(|| (is_producer && is_unknown()).then(|| [b"(queue of ", span.service(), b")"].concat().into()))
}

/// Returns `orders` for the names that the conventions give to spans: `send orders`, and earlier `orders send`.
fn name_beside_operation(span_name: &[u8]) -> Option<&[u8]> {
    let mut words = span_name.split(|&byte| byte == b' ');
    let name = match (words.next()?, words.next()?, words.next()) {
        (operation, name, None) if OPERATIONS.contains(&operation) => name,
        (name, operation, None) if OPERATIONS.contains(&operation) => name,
        _ => return None,
    };
    // Instrumentations write `<default>` or `(anonymous)` if they know no name.
    Some(name).filter(|name| !matches!(name, [] | [b'<' | b'(', ..]))
}
