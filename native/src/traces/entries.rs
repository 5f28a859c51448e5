//! Where work enters a service (docs/reference/requests.md).
//!
//! ```text
//! span                     parent   entry type
//! INTERNAL plan            remote   Remote
//! SERVER   POST /ask       none     Root
//!   SERVER   POST /ask     local    Nested
//!     SERVER   queue.put   local    None
//! ```
//!
//! A server that leaks the context of its start, or of an earlier request, also gives its requests a local parent. So
//! the last two spans are `Remote` unless their request is known, which may take a correction (loose_ends.rs).

use foldhash::HashMap;

use super::overrides::Role;
use super::parents::Parents;
use super::span::{Header, Kind, SpanId, TraceId};
use super::topics::PROTOCOL;

pub const ENTRY_TYPE: &str = "Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, \
    'nested' = 6, 'repeated' = 7)";
/// Routers and middleware can have a span for each layer, and resolvers one for each level of a query.
pub const MAX_ANCESTORS: usize = 128;
const HTTP_METHODS: [&[u8]; 8] = [b"GET", b"POST", b"PUT", b"PATCH", b"DELETE", b"HEAD", b"OPTIONS", b"HTTP"];

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EntryType {
    /// No work enters here.
    #[default]
    None = 1,
    Root,
    /// The span has a parent that is no part of the same request: it is remote, a call, or only a leaked context.
    Remote,
    /// A SERVER span of a protocol within a request, as from a second instrumentation.
    Nested = 6,
    /// Another request is the same piece of work (repeats.rs).
    Repeated,
}

/// How a span enters its service, and what other spans add to its request.
#[derive(Clone, Copy, Default)]
pub struct Entry {
    pub entry_type: EntryType,
    /// Bits for the column `marks`.
    pub marks: u8,
    /// Whether a part of the span, or a SERVER span within its request, has the status error.
    pub has_nested_error_status: bool,
    /// Whether another span counts for the call that this one answers.
    pub repeats_call: bool,
    /// Bits from loose_ends.rs.
    pub seeks: u16,
}

impl Entry {
    pub fn begins_work(&self) -> bool {
        !matches!(self.entry_type, EntryType::None | EntryType::Nested)
    }
}

/// Returns an entry for each span, as if none were within another.
pub fn find_entries(headers: &[Header], parents: &Parents) -> Vec<Entry> {
    let mut server_ends = None;
    // Middleware can take its parent from the headers too. In Zipkin, the children of a shared SERVER span do so.
    let mut is_beside_server = |span| {
        let ends = server_ends.get_or_insert_with(|| find_server_ends(headers));
        ends.get(&parent_key(span)).is_some_and(|&end| span.start <= end)
    };
    let entry_types = headers.iter().map(|span| match span.kind {
        _ if span.is_root() => EntryType::Root,
        _ if span.is_declared_request() => EntryType::Remote,
        Kind::Server | Kind::Consumer => EntryType::Remote,
        _ if span.has_local_parent() => EntryType::None,
        _ if !span.has_remote_parent() && !parents.has_parent_in_other_service(span) => EntryType::None,
        _ if is_beside_server(span) => EntryType::None,
        _ => EntryType::Remote,
    });
    entry_types.map(|entry_type| Entry { entry_type, ..Entry::default() }).collect()
}

type ParentKey<'a> = (&'a [u8], TraceId, SpanId, &'a [u8]);

/// Returns the latest end of the SERVER spans with each parent and service.
fn find_server_ends<'a>(headers: &'a [Header<'a>]) -> HashMap<ParentKey<'a>, u64> {
    let mut ends = HashMap::<_, u64>::default();
    for span in headers.iter().filter(|span| span.kind == Kind::Server) {
        let end = ends.entry(parent_key(span)).or_default();
        *end = span.end.max(*end);
    }
    ends
}

fn parent_key<'a>(span: &'a Header<'a>) -> ParentKey<'a> {
    (span.tenant(), span.trace_id, span.parent_id, span.service())
}

/// Returns the nearest ancestor in the process of a span at which work may enter.
pub fn find_outer_entry<'a>(span: &Header<'a>, entries: &[Entry], parents: &Parents<'a>) -> Option<&'a Header<'a>> {
    let mut ancestors = parents.local_ancestors(span).take(MAX_ANCESTORS);
    ancestors.find(|ancestor| entries[ancestor.index].begins_work()).filter(|outer| outer.span_id != span.span_id)
}

/// Returns whether a SERVER span is a part of an outer request, and has not only inherited its context.
pub fn is_within(span: &Header, outer: &Header) -> bool {
    if span.is_declared_request() || outer.role == Some(Role::None) {
        return false;
    }
    let is_step = !speaks_protocol(span);
    if is_step && outer.is_receiver() {
        return true; // it may run in the background
    }
    // The next request on a connection can start just before the end of a span. An inner span starts early, but it may
    // outlast a client that has given up.
    let is_during = span.start.midpoint(span.end) <= outer.end || span.start <= outer.start.midpoint(outer.end);
    // The main function of a server, and a connection that stays open, last much longer than each request.
    let may_be_main = outer.lasts_long() || outer.is_root() && !outer.is_receiver() && !is_step;
    is_during && (!may_be_main || span.duration() >= outer.duration() / 2)
}

/// Returns whether a SERVER span describes a request from the network, by its attributes or its name.
pub fn speaks_protocol(span: &Header) -> bool {
    let first_word = span.name.split(|&byte| byte == b' ').next().unwrap_or_default();
    let is_path_or_method = first_word == span.name && span.name.contains(&b'/');
    span.has_topic(PROTOCOL) || HTTP_METHODS.contains(&first_word) || is_path_or_method
}
