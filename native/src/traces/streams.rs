//! Spans that say that they last as long as a connection. Unmarked streams are found in `spanhouse_calls`.

use super::outcome::http_status;
use super::span::{Content, Event, Header, Kind};
use crate::attributes::Attributes;
use crate::conventions::{HTTP_METHOD, RPC_MESSAGE_TYPE, URL_SCHEME};

const GRPC_TYPE_KEYS: [&str; 3] = ["grpc.method.type", "grpc.method.kind", "rpc.grpc.type"];

pub fn is_stream(span: &Header, content: &Content) -> bool {
    let attributes = &content.attributes;
    let has_value = |keys: &[&str], values: &[&str]| {
        let text = attributes.first_text(keys).unwrap_or_default();
        values.iter().any(|value| text.eq_ignore_ascii_case(value.as_bytes()))
    };
    has_server_sent_events(attributes)
        || has_value(URL_SCHEME, &["ws", "wss"])
        || has_value(&["network.protocol.name"], &["websocket"])
        || http_status(attributes) == Some(101)
        || has_value(HTTP_METHOD, &["CONNECT"]) // a tunnel, or a websocket over HTTP/2
        || has_value(&["http.long_running"], &["true"]) // ASP.NET Core
        || has_value(&["graphql.operation.type"], &["subscription"])
        || has_value(&GRPC_TYPE_KEYS, &["server_streaming", "bidi_streaming", "server_stream", "bidi_stream"])
        // A quick call may return its result in several messages.
        || span.lasts_long() && content.events.iter().filter(|event| is_response(span.kind, event)).nth(1).is_some()
}

fn has_server_sent_events(attributes: &Attributes) -> bool {
    const EVENTS: &[u8] = b"text/event-stream";
    // Headers are arrays, which stay serialized.
    attributes.stored().iter().any(|attribute| match attribute.key {
        b"http.response.header.content-type" | b"http.response.header.content_type" => attribute.value.contains(EVENTS),
        // The clients of MCP accept events and JSON with each request.
        b"http.request.header.accept" => attribute.value.contains(EVENTS) && !attribute.value.contains(b"application/"),
        _ => false,
    })
}

/// Returns whether an event records a message from the server of an RPC.
fn is_response(kind: Kind, event: &Event) -> bool {
    let direction = match kind {
        Kind::Server => "SENT",
        Kind::Client => "RECEIVED",
        _ => return false,
    };
    let text = event.attributes.first_text(RPC_MESSAGE_TYPE);
    matches!(event.name, b"message" | b"rpc.message") && text.is_some_and(|text| *text == *direction.as_bytes())
}
