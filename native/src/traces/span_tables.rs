//! The tables that have a row for each span: `spans_v2` and `rejects`.

use super::counting::Counting;
use super::entries::ENTRY_TYPE;
use super::messaging::OPERATION_TYPE;
use super::peers::PEER_TYPE;
use super::requests::CLASS_TYPE;
use super::span::{Header, KIND_TYPE, RejectedSpan, STATUS_TYPE, Span};
use crate::attributes::{dropped, stored};
use crate::block::{ATTRIBUTES, Block, NANOSECONDS, TEXT};

const EVENTS: &str = "Array(Tuple(time UInt64, name LowCardinality(String), \
    attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), dropped_attributes UInt32))";
const LINKS: &str = "Array(Tuple(trace_id String, span_id String, trace_state String, \
    attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), \
    dropped_attributes UInt32, flags UInt32))";
const MAX_REJECTED_ID_BYTES: usize = 64;

/// Adds rows to a block of `spans_v2`. `arrived` identifies the segment.
pub fn add_spans(block: &mut Block, spans: &[Span], arrived: i64) {
    let rows = || spans.iter();
    let headers = || rows().map(|span| &span.header);
    let contents = || rows().map(|span| &span.content);
    let scopes = || headers().map(|header| header.scope);

    block.add_rows(spans.len());
    block.column("tenant", TEXT).dictionary(headers().map(Header::tenant));
    block.column("arrived", NANOSECONDS).fixed(rows().map(|_| arrived));
    block.column("ts", NANOSECONDS).fixed(headers().map(|header| header.ts));
    block.column("trace_id", "FixedString(16)").fixed(headers().map(|header| header.trace_id));
    block.column("span_id", "FixedString(8)").fixed(headers().map(|header| header.span_id));
    block.column("parent_span_id", "FixedString(8)").fixed(headers().map(|header| header.parent_id));
    block.column("service", TEXT).dictionary(headers().map(Header::service));
    block.column("name", TEXT).dictionary(headers().map(|header| header.name));
    block.column("kind", KIND_TYPE).fixed(headers().map(|header| header.kind as u8));
    block.column("duration", "UInt64").fixed(rows().map(Span::duration));
    block.column("status", STATUS_TYPE).fixed(contents().map(|content| content.status as u8));
    block.column("status_message", "String").strings(contents().map(|content| content.status_message));
    block.column("resource_id", "UInt64").fixed(scopes().map(|scope| scope.resource.id));
    block.column("scope_name", TEXT).dictionary(scopes().map(|scope| scope.name));
    block.column("scope_version", TEXT).dictionary(scopes().map(|scope| scope.version));
    block.column("scope_attributes", ATTRIBUTES).attributes(scopes().map(|scope| &scope.attributes));
    block.column("scope_attribute_types", TEXT).attribute_types(scopes().map(|scope| &scope.attributes));
    block.column("scope_schema_url", TEXT).dictionary(scopes().map(|scope| scope.schema_url));
    block.column("attributes", ATTRIBUTES).attributes(contents().map(|content| &content.attributes));
    block.column("attribute_types", TEXT).attribute_types(contents().map(|content| &content.attributes));
    add_events(block, spans);
    add_links(block, spans);
    block.column("trace_state", TEXT).dictionary(contents().map(|content| content.trace_state));
    block.column("adjusted_count", "Float64").fixed(rows().map(|span| span.adjusted_count));
    block.column("flags", "UInt32").fixed(headers().map(|header| header.flags));
    block.column("dropped_attributes", "UInt32").fixed(contents().map(|content| content.attributes.dropped()));
    block.column("dropped_events", "UInt32").fixed(contents().map(|span| dropped(&span.events, span.dropped_events)));
    block.column("dropped_links", "UInt32").fixed(contents().map(|span| dropped(&span.links, span.dropped_links)));
    block.column("clock_offset", "Int64").fixed(rows().map(Span::clock_offset));
    block.column("marks", "UInt8").fixed(rows().map(|span| span.marks));
    let statuses = contents().map(|content| content.attributes.first_text(&["http.response.status_code"]));
    block.column("http_status", TEXT).dictionary(statuses.map(Option::unwrap_or_default));
    block.column("sides", "UInt8").fixed(rows().map(|span| span.call.sides));
    block.column("operation", OPERATION_TYPE).fixed(rows().map(|span| span.call.operation as u8));
    block.column("peer_type", PEER_TYPE).fixed(rows().map(|span| span.call.peer_type as u8));
    block.column("peer", TEXT).dictionary(rows().map(|span| &span.call.peer));
    block.column("class", CLASS_TYPE).fixed(rows().map(|span| span.class as u8));
    block.column("workload", TEXT).dictionary(headers().map(|header| header.workload));
    block.column("entry_type", ENTRY_TYPE).fixed(rows().map(|span| span.entry.entry_type as u8));
    block.column("client_error", "UInt16").fixed(rows().map(|span| span.outcome.client_error));
    block.column("request", TEXT).dictionary(rows().map(|span| &span.request));
    block.column("seeks", "UInt16").fixed(rows().map(|span| span.entry.seeks));
    block.column("counting", "UInt32").fixed(rows().map(|span| Counting::of(span).encode()));
}

fn add_events(block: &mut Block, spans: &[Span]) {
    let lists = || spans.iter().map(|span| stored(&span.content.events));
    let events = Vec::from_iter(lists().flatten());
    let attributes = || events.iter().map(|event| &event.attributes);
    block
        .column("events", EVENTS)
        .offsets(lists().map(<[_]>::len))
        .fixed(events.iter().map(|event| event.time))
        .dictionary(events.iter().map(|event| event.name))
        .attributes(attributes())
        .attribute_types(attributes())
        .fixed(attributes().map(|attributes| attributes.dropped()));
}

fn add_links(block: &mut Block, spans: &[Span]) {
    let lists = || spans.iter().map(|span| stored(&span.content.links));
    let links = Vec::from_iter(lists().flatten());
    let attributes = || links.iter().map(|link| &link.attributes);
    block
        .column("links", LINKS)
        .offsets(lists().map(<[_]>::len))
        .strings(links.iter().map(|link| link.trace_id))
        .strings(links.iter().map(|link| link.span_id))
        .strings(links.iter().map(|link| link.trace_state))
        .attributes(attributes())
        .attribute_types(attributes())
        .fixed(attributes().map(|attributes| attributes.dropped()))
        .fixed(links.iter().map(|link| link.flags));
}

pub fn rejects_block(spans: &[RejectedSpan]) -> Block {
    let rows = || spans.iter();
    let mut block = Block::new("rejects", spans.len());
    block.column("tenant", TEXT).dictionary(rows().map(|span| span.resource.frame.tenant));
    block.column("received_at", NANOSECONDS).fixed(rows().map(|span| span.resource.frame.received_at));
    block.column("service", TEXT).dictionary(rows().map(|span| span.resource.service));
    block.column("reason", TEXT).dictionary(rows().map(|span| span.reason));
    block.column("trace_id", "String").strings(rows().map(|span| rejected_id(span.trace_id)));
    block.column("span_id", "String").strings(rows().map(|span| rejected_id(span.span_id)));
    block.column("name", "String").strings(rows().map(|span| span.name));
    block
}

fn rejected_id(id: &[u8]) -> String {
    hexadecimal(&id[..id.len().min(MAX_REJECTED_ID_BYTES)])
}

pub fn hexadecimal(id: &[u8]) -> String {
    let digits = id.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])).collect()
}
