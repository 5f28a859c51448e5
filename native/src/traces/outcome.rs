//! How a span has ended: whether it has failed, and who is to blame (docs/reference/requests.md).
//!
//! The code of an RPC counts as its HTTP equivalent. `UNAVAILABLE` is 503, so it is a failure. `NOT_FOUND` is 404, with
//! which a server blames its client. The call of that client has failed, as after any code except `OK`.

use super::span::{Kind, Status};
use crate::attributes::{Attributes, Value};
use crate::conventions::{HTTP_STATUS, RPC_STATUS, RPC_SYSTEM};

/// The client has left before the response, so neither side is to blame.
const CLIENT_LEFT: u16 = 499;
/// The name of a code, another way to write it, and its HTTP equivalent. Connect and Dubbo 3 use the names of gRPC.
const RPC_CODES: [(&str, &str, u16); 21] = [
    ("CANCELLED", "1", CLIENT_LEFT),
    ("UNKNOWN", "2", 500),
    ("INVALID_ARGUMENT", "3", 400),
    ("DEADLINE_EXCEEDED", "4", 504),
    ("NOT_FOUND", "5", 404),
    ("ALREADY_EXISTS", "6", 409),
    ("PERMISSION_DENIED", "7", 403),
    ("RESOURCE_EXHAUSTED", "8", 429),
    ("FAILED_PRECONDITION", "9", 400),
    ("ABORTED", "10", 409),
    ("OUT_OF_RANGE", "11", 400),
    ("UNIMPLEMENTED", "12", 501),
    ("INTERNAL", "13", 500),
    ("UNAVAILABLE", "14", 503),
    ("DATA_LOSS", "15", 500),
    ("UNAUTHENTICATED", "16", 401),
    // Connect
    ("CANCELLED", "canceled", CLIENT_LEFT),
    // Dubbo 2
    ("SERVER_TIMEOUT", "", 504),
    ("SERVICE_ERROR", "", 500),
    ("SERVER_ERROR", "", 500),
    ("SERVER_THREADPOOL_EXHAUSTED_ERROR", "", 503),
];

#[derive(Clone, Copy)]
pub struct Outcome {
    pub has_failed: bool,
    /// The status from 400 to 499 with which a SERVER span has answered, or 0.
    pub client_error: u16,
    /// Whether the client of an RPC has ended it, at once or by a deadline.
    pub is_cancelled: bool,
}

impl Outcome {
    /// Judges a span. Its attributes only decide whether it has failed if it has no status.
    pub fn of(kind: Kind, status: Status, attributes: &Attributes) -> Self {
        let is_ok = |code: &Value| matches!(code, Value::Int(0) | Value::String(b"0" | b"OK" | b"ok"));
        let http = http_status(attributes);
        let rpc_text = attributes.first_value(RPC_STATUS).filter(|code| !is_ok(code)).map(Value::text);
        // JSON-RPC has other numbers, and only failures have one.
        let is_json_rpc =
            rpc_text.is_some() && attributes.first_text(RPC_SYSTEM).is_some_and(|system| *system == *b"jsonrpc");
        let (rpc_name, rpc) = rpc_text.filter(|_| !is_json_rpc).and_then(|text| parse_rpc_code(&text)).unzip();
        let client_error = match (kind, http, rpc) {
            (Kind::Server, Some(code @ 400..500), _) | (Kind::Server, _, Some(code @ 400..CLIENT_LEFT)) => code,
            _ => 0,
        };
        let has_failed_by_attributes = || {
            matches!(http, Some(500..600))
                || rpc.is_some_and(|code| code >= 500 || kind == Kind::Client)
                || is_json_rpc
                // This tag is the status of OpenTracing and Zipkin.
                || attributes.first_text(&["error"]).is_some_and(|text| text.eq_ignore_ascii_case(b"true"))
                || client_error == 0 && attributes.first_text(&["error.type"]).is_some()
        };
        Self {
            has_failed: status == Status::Error || status == Status::Unset && has_failed_by_attributes(),
            client_error,
            is_cancelled: matches!(rpc_name, Some("CANCELLED" | "DEADLINE_EXCEEDED")),
        }
    }
}

/// Returns an HTTP status from 400 on, or the name of an RPC's code other than `OK`, or else nothing.
pub fn name_code<'a>(http: &'a str, rpc: &str) -> &'a str {
    match parse_http_status(http.as_bytes()) {
        Some(400..600) => http,
        _ => parse_rpc_code(rpc.as_bytes()).map_or("", |(name, _)| name),
    }
}

/// Returns whether the code of HTTP or an RPC says that the request was wrong or not allowed.
pub fn is_rejection(code: &[u8]) -> bool {
    matches!(parse_http_status(code).or_else(|| Some(parse_rpc_code(code)?.1)), Some(400..CLIENT_LEFT))
}

pub fn http_status(attributes: &Attributes) -> Option<u16> {
    match attributes.first_value(HTTP_STATUS)? {
        Value::Int(status @ 100..1000) => Some(status as u16),
        value => parse_http_status(&value.text()),
    }
}

fn parse_http_status(text: &[u8]) -> Option<u16> {
    let is_status = text.len() == 3 && text.iter().all(u8::is_ascii_digit);
    is_status.then(|| text.iter().fold(0, |status, digit| 10 * status + u16::from(digit - b'0')))
}

/// Returns the name and the HTTP equivalent of a code other than `OK`.
fn parse_rpc_code(text: &[u8]) -> Option<(&'static str, u16)> {
    let is_text = |name: &str| !name.is_empty() && text.eq_ignore_ascii_case(name.as_bytes());
    RPC_CODES.iter().find(|(name, other, _)| is_text(name) || is_text(other)).map(|&(name, _, status)| (name, status))
}
