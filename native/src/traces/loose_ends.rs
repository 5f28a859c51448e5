//! Spans whose verdict may change with a relative in another segment (docs/adr/0029).
//!
//! The column `seeks` says where that relative would be. Suppose that a segment has these spans, but not their root:
//!
//! ```text
//! span                                     seeks
//! INTERNAL render                          OWN_PARENT: its parent may lead to a request, in which the next span is
//!   SERVER   GET /cart                     -
//! CLIENT   SELECT, with a local parent     -
//! CLIENT   SELECT, without flags           OTHER_PARENT: work enters here if its parent is in another service
//! ```
//!
//! The collector's `corrections/` looks for these relatives, and has their traces judged again (correction.rs).

use super::entries::{Entry, EntryType, MAX_ANCESTORS, speaks_protocol};
use super::parents::Parents;
use super::shared_ids::has_derived_id;
use super::span::{Header, Kind, Span};

/// Bits of the column `seeks`.
pub mod seeks {
    /// Its parent, if that is in its service and is no call.
    pub const OWN_PARENT: u16 = 1;
    /// Its parent, if that is in another service.
    pub const OTHER_PARENT: u16 = 2;
    /// Its parent, if that is a CONSUMER span of its service.
    pub const RECEIPT: u16 = 4;
    /// The parent also matters if it has ended long before.
    pub const OLD_PARENT: u16 = 8;
    /// A SERVER span of its service with the same parent.
    pub const SIBLING: u16 = 16;
    /// Its relatives can count in any minute, because it is long or counts at its arrival.
    pub const DISTANT: u16 = 32;
    /// A CONSUMER span of its service to which it links.
    pub const LINKED_CONSUMER: u16 = 64;
    /// The CONSUMER spans of its service that refer to the spans to which it links.
    pub const MESSAGES: u16 = 128;
    /// The SERVER spans of its resource that start at about the same time, among which it has its HTTP request.
    pub const SERVERS_NEARBY: u16 = 256;
    /// The same, if its segment has no such request.
    pub const TRANSPORT: u16 = 512;
    /// Its children that still have the id which it shared with its client as their parent (shared_ids.rs).
    pub const SHARED_CHILDREN: u16 = 1024;
    /// Its children in its service, which may take over the call that it or an ancestor makes (backends.rs).
    pub const CHILDREN: u16 = 2048;
}

/// Notes what spans seek by their kinds and parents. The rules that decode spans note the rest.
pub fn mark_loose_ends<'a>(headers: &[Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) {
    for span in headers.iter().filter(|span| !span.is_root() && !span.is_declared_request()) {
        if span.is_receiver() {
            // A request from the network is only within another one while that runs.
            let needs_overlap = span.kind == Kind::Server && speaks_protocol(span);
            seek_ancestors(span, seeks_if(seeks::OLD_PARENT, !needs_overlap), entries, parents);
        } else if matches!(entries[span.index].entry_type, EntryType::Remote | EntryType::Repeated) {
            // In Zipkin, its service can have a SERVER span with the id of its parent.
            entries[span.index].seeks |= seeks::SIBLING | seeks_if(seeks::OWN_PARENT, !span.has_remote_parent());
        } else if !span.has_local_parent() && !span.has_remote_parent() && parents.is_orphan(span) {
            entries[span.index].seeks |= seeks::OTHER_PARENT | seeks::OLD_PARENT;
        }
    }
}

/// Notes that the ancestors of a span in its process matter. further_bits: for the last one that the segment has.
pub fn seek_ancestors<'a>(span: &Header<'a>, further_bits: u16, entries: &mut [Entry], parents: &Parents<'a>) {
    let last = parents.local_ancestors(span).take(MAX_ANCESTORS).last().unwrap_or(span);
    if !last.has_remote_parent() && parents.is_orphan(last) {
        entries[last.index].seeks |= seeks::OWN_PARENT | further_bits;
    }
}

/// Returns what a span seeks by its outcome, its times and its id.
pub fn seeks_by_content<'a>(span: &Span<'a>, parents: &Parents<'a>) -> u16 {
    let header = &span.header;
    let may_fail_receipt =
        span.is_error() && header.kind <= Kind::Internal && !header.has_remote_parent() && parents.is_orphan(header);
    let counts_at_arrival = header.ts == header.scope.resource.frame.received_at;
    seeks_if(seeks::RECEIPT | seeks::OLD_PARENT, may_fail_receipt)
        | seeks_if(seeks::DISTANT, span.is_long() || counts_at_arrival)
        | seeks_if(seeks::SHARED_CHILDREN, has_derived_id(header))
}

pub fn seeks_if(bits: u16, condition: bool) -> u16 {
    if condition { bits } else { 0 }
}
