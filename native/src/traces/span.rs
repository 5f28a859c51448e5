//! A span with the values that are stored for it. storage's 0001_traces.sql describes them.

use super::calls::Call;
use crate::attributes::Attributes;
use crate::resources::Resource;

pub type TraceId = [u8; 16];
pub type SpanId = [u8; 8];
pub const NO_PARENT: SpanId = [0; 8];

pub const KIND_TYPE: &str =
    "Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5)";
pub const STATUS_TYPE: &str = "Enum8('unset' = 0, 'ok' = 1, 'error' = 2)";

/// Bits of the column `marks`, which say how a stored span differs from the one that was sent.
pub mod marks {
    pub const IMPLAUSIBLE_START: u8 = 1;
    pub const END_BEFORE_START: u8 = 2;
    pub const INVALID_PARENT: u8 = 4;
    pub const TRUNCATED: u8 = 8;
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    #[default]
    Unspecified,
    Internal,
    Server,
    Client,
    Producer,
    Consumer,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Status {
    #[default]
    Unset,
    Ok,
    Error,
}

/// An instrumentation scope in a request.
pub struct Scope<'a> {
    pub resource: &'a Resource<'a>,
    pub name: &'a [u8],
    pub version: &'a [u8],
    pub attributes: Attributes<'a>,
    pub schema_url: &'a [u8],
    /// Serialized `Span` messages.
    pub spans: Vec<&'a [u8]>,
}

#[derive(Default)]
pub struct Event<'a> {
    pub time: u64,
    pub name: &'a [u8],
    pub attributes: Attributes<'a>,
}

#[derive(Default)]
pub struct Link<'a> {
    pub trace_id: &'a [u8],
    pub span_id: &'a [u8],
    pub trace_state: &'a [u8],
    pub attributes: Attributes<'a>,
    pub flags: u32,
}

/// The fields of a span that are stored as they were sent.
#[derive(Default)]
pub struct Content<'a> {
    pub name: &'a [u8],
    pub kind: Kind,
    pub status: Status,
    pub status_message: &'a [u8],
    pub trace_state: &'a [u8],
    pub flags: u32,
    pub attributes: Attributes<'a>,
    pub events: Vec<Event<'a>>,
    pub dropped_events: u32,
    pub links: Vec<Link<'a>>,
    pub dropped_links: u32,
}

pub struct Span<'a> {
    pub scope: &'a Scope<'a>,
    pub trace_id: TraceId,
    pub span_id: SpanId,
    pub parent_id: SpanId,
    /// The start in unix nanoseconds, or the arrival if the start is implausible.
    pub ts: i64,
    pub clock_offset: i64,
    pub duration: u64,
    pub marks: u8,
    pub adjusted_count: f64,
    pub content: Content<'a>,
    pub call: Call<'a>,
}

impl<'a> Span<'a> {
    pub fn tenant(&self) -> &'a [u8] {
        self.scope.resource.frame.tenant
    }

    pub fn service(&self) -> &'a [u8] {
        self.scope.resource.service
    }

    pub fn is_root(&self) -> bool {
        self.parent_id == NO_PARENT
    }

    pub fn is_error(&self) -> bool {
        self.content.status == Status::Error
    }

    pub fn has_mark(&self, marks: u8) -> bool {
        self.marks & marks != 0
    }
}

/// A span that is not stored, because one of its ids is invalid.
pub struct RejectedSpan<'a> {
    pub resource: &'a Resource<'a>,
    pub reason: &'static str,
    pub trace_id: &'a [u8],
    pub span_id: &'a [u8],
    pub name: &'a [u8],
}

/// Returns the ids of a span, or the reason why they are invalid.
pub fn parse_ids(trace_id: &[u8], span_id: &[u8]) -> Result<(TraceId, SpanId), &'static str> {
    match (TraceId::try_from(trace_id), SpanId::try_from(span_id)) {
        (Err(_), _) => Err("trace_id length"),
        (Ok(id), _) if id == [0; 16] => Err("trace_id zero"),
        (_, Err(_)) => Err("span_id length"),
        (_, Ok(id)) if id == [0; 8] => Err("span_id zero"),
        (Ok(trace_id), Ok(span_id)) => Ok((trace_id, span_id)),
    }
}
