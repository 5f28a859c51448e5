//! A span with the values that are stored for it. storage's schema/traces.sql describes them.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use super::budget::Names;
use super::calls::{Call, sides};
use super::entries::Entry;
use super::outcome::Outcome;
use super::overrides::{Overrides, Role};
use super::requests::Class;
use super::sampling::adjusted_count;
use super::streams::is_stream;
use crate::attributes::{Attributes, MAX_ITEMS};
use crate::frames::{DAY, SECOND};
use crate::resources::Resource;
use crate::scopes::Scope;
use crate::short_texts::is_equal;

pub type TraceId = [u8; 16];
pub type SpanId = [u8; 8];
pub const NO_PARENT: SpanId = [0; 8];
/// Spans with these durations count at their end. Longer ones come from a wrong clock.
const LONG_DURATIONS: RangeInclusive<u64> = 10 * SECOND as u64 + 1..=365 * DAY as u64;
/// The bits of OTLP's flags that say whether the sender knows where the parent is, and whether it is remote.
const PARENT_FLAGS: u32 = 0x300;
const LOCAL_PARENT: u32 = 0x100;

pub const KIND_TYPE: &str =
    "Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5)";
pub const STATUS_TYPE: &str = "Enum8('unset' = 0, 'ok' = 1, 'error' = 2)";

/// Bits of the column `marks`, which say how a stored span differs from the one that was sent, and how it counts.
pub mod marks {
    /// `ts` is the arrival, because the clock was wrong or the span is archived.
    pub const IMPLAUSIBLE_TIME: u8 = 1;
    pub const END_BEFORE_START: u8 = 2;
    pub const INVALID_PARENT: u8 = 4;
    pub const TRUNCATED: u8 = 8;
    pub const NESTED_SERVER: u8 = 16;
    pub const NESTED_FAILURE: u8 = 32;
    /// Only the request has failed: by its GraphQL operation, or by a span that repeats it.
    pub const REQUEST_FAILURE: u8 = 64;
    /// The span has no status, and has failed by its attributes.
    pub const IMPLIED_FAILURE: u8 = 128;
    /// Those that depend on other spans.
    pub const RELATIONS: u8 = NESTED_SERVER | NESTED_FAILURE | REQUEST_FAILURE;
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

impl Link<'_> {
    pub fn ids(&self) -> Option<(TraceId, SpanId)> {
        Some((self.trace_id.try_into().ok()?, self.span_id.try_into().ok()?))
    }

    pub fn is_remote(&self) -> bool {
        self.flags & PARENT_FLAGS == PARENT_FLAGS
    }
}

/// The fields that determine the position of a span in its block, and its relation to other spans.
#[derive(Clone, Copy)]
pub struct Header<'a> {
    pub scope: &'a Scope<'a>,
    /// The serialized span.
    pub message: &'a [u8],
    pub trace_id: TraceId,
    pub span_id: SpanId,
    pub parent_id: SpanId,
    /// The time at which the span counts in unix nanoseconds, or its arrival if it is archived or has a wrong clock.
    pub ts: i64,
    /// Whether the span is too old for `spans_v2`. It is stored among the kept traces, and counts nowhere (ADR 6).
    pub is_archived: bool,
    pub start: u64,
    pub end: u64,
    pub name: &'a [u8],
    pub kind: Kind,
    pub flags: u32,
    /// Bits from topics.rs.
    pub topics: u8,
    /// What a user has declared.
    pub role: Option<Role>,
    /// Empty unless a sidecar has sent the span.
    pub workload: &'a [u8],
    /// The position of the span among the sorted spans of its segment.
    pub index: usize,
    /// How many earlier spans of its segment have its ids, without being copies of it.
    pub twins: u16,
}

impl<'a> Header<'a> {
    pub fn tenant(&self) -> &'a [u8] {
        self.scope.resource.frame.tenant
    }

    pub fn service(&self) -> &'a [u8] {
        self.scope.resource.service
    }

    pub fn is_caller(&self) -> bool {
        matches!(self.kind, Kind::Client | Kind::Producer)
    }

    pub fn is_sidecar(&self) -> bool {
        !self.workload.is_empty()
    }

    pub fn is_root(&self) -> bool {
        self.parent_id == NO_PARENT
    }

    pub fn is_receiver(&self) -> bool {
        matches!(self.kind, Kind::Server | Kind::Consumer)
    }

    /// Returns whether the span has the form in which the receiver of Zipkin stores a part of a span (parts.rs).
    pub fn may_be_part(&self) -> bool {
        self.kind <= Kind::Internal && (self.parent_id == self.span_id || self.duration() == 0)
    }

    pub fn has_local_parent(&self) -> bool {
        self.flags & PARENT_FLAGS == LOCAL_PARENT
    }

    pub fn has_remote_parent(&self) -> bool {
        self.flags & PARENT_FLAGS == PARENT_FLAGS
    }

    /// Returns whether a user has made the span a request. The stream of a client is only a call.
    pub fn is_declared_request(&self) -> bool {
        self.role == Some(Role::Request) || self.role == Some(Role::Stream) && !self.is_caller()
    }

    pub fn has_topic(&self, topic: u8) -> bool {
        self.topics & topic != 0
    }

    pub fn has_service_of(&self, other: &Self) -> bool {
        // A sidecar can have the name of its application, but sends its spans separately.
        is_equal(self.service(), other.service())
            && is_equal(self.tenant(), other.tenant())
            && self.is_sidecar() == other.is_sidecar()
    }

    pub fn duration(&self) -> u64 {
        self.end.saturating_sub(self.start)
    }

    pub fn lasts_long(&self) -> bool {
        self.duration() >= *LONG_DURATIONS.start()
    }
}

/// The other fields of a span, as they were sent.
#[derive(Default)]
pub struct Content<'a> {
    pub parent_id: &'a [u8],
    pub status: Status,
    pub status_message: &'a [u8],
    pub trace_state: &'a [u8],
    pub attributes: Attributes<'a>,
    pub events: Vec<Event<'a>>,
    pub dropped_events: u32,
    pub links: Vec<Link<'a>>,
    pub dropped_links: u32,
}

impl Content<'_> {
    pub fn outcome(&self, kind: Kind) -> Outcome {
        Outcome::of(kind, self.status, &self.attributes)
    }

    fn is_truncated(&self) -> bool {
        self.attributes.is_truncated()
            || self.events.len().max(self.links.len()) > MAX_ITEMS
            || self.events.iter().any(|event| event.attributes.is_truncated())
            || self.links.iter().any(|link| link.attributes.is_truncated())
    }
}

pub struct Span<'a> {
    pub header: Header<'a>,
    pub content: Content<'a>,
    pub marks: u8,
    pub outcome: Outcome,
    pub adjusted_count: f64,
    pub call: Call<'a>,
    pub entry: Entry,
    pub class: Class,
    /// The name of the request, unless it is that of the span.
    pub request: Cow<'a, [u8]>,
    /// Under which names it counts.
    pub names: Names,
}

impl<'a> Span<'a> {
    /// Returns a span that has no role in calls, and no class yet.
    pub fn new(header: Header<'a>, content: Content<'a>, entry: Entry, overrides: &Overrides) -> Self {
        let arrival = header.scope.resource.frame.received_at;
        let outcome = content.outcome(header.kind);
        let marks = [
            (marks::IMPLAUSIBLE_TIME, header.ts as u64 != counted_time(header.start, header.end, arrival)),
            (marks::END_BEFORE_START, header.end < header.start),
            (marks::INVALID_PARENT, !matches!(content.parent_id.len(), 0 | 8)),
            (marks::TRUNCATED, content.is_truncated()),
            (marks::IMPLIED_FAILURE, content.status == Status::Unset && outcome.has_failed),
        ];
        Self {
            header,
            marks: marks.iter().map(|&(mark, is_set)| mark * u8::from(is_set)).sum::<u8>() | entry.marks,
            outcome,
            adjusted_count: adjusted_count(&header, &content, overrides),
            call: Call::default(),
            entry,
            class: Class::None,
            request: Cow::Borrowed(b""),
            names: Names::default(),
            content,
        }
    }

    pub fn duration(&self) -> u64 {
        self.header.duration()
    }

    pub fn clock_offset(&self) -> i64 {
        (self.header.start as i64).wrapping_sub(self.header.ts)
    }

    /// Returns the start in unix nanoseconds, or the arrival if the reported times are implausible.
    pub fn start(&self) -> i64 {
        if self.has_mark(marks::IMPLAUSIBLE_TIME) { self.header.ts } else { self.header.start as i64 }
    }

    /// Returns whether the span counts at its end instead of its start.
    pub fn is_long(&self) -> bool {
        self.start() < self.header.ts
    }

    pub fn is_root(&self) -> bool {
        self.header.is_root()
    }

    pub fn is_error(&self) -> bool {
        self.outcome.has_failed
    }

    pub fn is_stream(&self) -> bool {
        if self.call.sides != 0 {
            return self.call.sides & sides::STREAM != 0; // saves a second search
        }
        self.header.role.map_or_else(|| is_stream(&self.header, &self.content), |role| role == Role::Stream)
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

/// Returns the time at which a span counts: its start, or for a long span its end or its earlier arrival.
pub fn counted_time(start: u64, end: u64, arrival: i64) -> u64 {
    if LONG_DURATIONS.contains(&end.saturating_sub(start)) { (arrival as u64).clamp(start, end) } else { start }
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
