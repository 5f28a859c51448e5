//! Spans and resources as Python objects, for code that needs their stored form without a store.

use pyo3::prelude::*;

use super::conversion::with_spans;
use super::entries::EntryType;
use super::overrides::Overrides;
use super::requests::Class;
use super::span::Span;
use super::span_tables::hexadecimal;
use crate::attributes::{Attributes, dropped, stored};
use crate::error::Result;
use crate::resources::Resource;

/// Keys with their values, and a letter for the type of each.
type TypedAttributes = (Vec<(String, String)>, String);
/// The id, service, attributes, dropped attributes and schema URL.
pub type ResourceRow = (u64, String, TypedAttributes, u32, String);

/// A row of `spans_v2`. Python gets a value only when it reads it, because a list of traces needs few of them.
#[pyclass(frozen, get_all, module = "spanhouse_native")]
pub struct SpanRow {
    size: usize,
    trace_id: String,
    start: u64,
    ts: i64,
    marks: u8,
    span_id: String,
    parent_span_id: String,
    service: String,
    name: String,
    kind: u8,
    duration: u64,
    status: u8,
    status_message: String,
    resource_id: u64,
    scope: (String, String, TypedAttributes, String),
    attributes: TypedAttributes,
    events: Vec<(u64, String, TypedAttributes, u32)>,
    links: Vec<(String, String, String, TypedAttributes, u32, u32)>,
    trace_state: String,
    flags: u32,
    dropped_attributes: u32,
    dropped_events: u32,
    dropped_links: u32,
    peer: String,
    request: String,
    is_request: bool,
}

/// Returns the resources and the valid spans of a WAL segment, in the order in which they were sent.
pub fn read_rows(segment: &[u8]) -> Result<(Vec<ResourceRow>, Vec<SpanRow>)> {
    with_spans(segment, &Overrides::default(), |spans| {
        let mut headers = spans.headers.to_vec();
        headers.sort_by_key(|header| header.message.as_ptr());
        let rows = headers.into_iter().map(|header| Ok(span_row(&spans.describe(header, Attributes::default())?)));
        Ok((spans.resources.iter().map(resource_row).collect(), rows.collect::<Result<_>>()?))
    })
}

fn span_row(span: &Span) -> SpanRow {
    let (header, content, scope) = (&span.header, &span.content, span.header.scope);
    let events = stored(&content.events)
        .iter()
        .map(|event| (event.time, text(event.name), typed(&event.attributes), event.attributes.dropped()));
    let links = stored(&content.links).iter().map(|link| {
        let (trace_id, span_id, attributes) = (hexadecimal(link.trace_id), hexadecimal(link.span_id), &link.attributes);
        (trace_id, span_id, text(link.trace_state), typed(attributes), attributes.dropped(), link.flags)
    });
    SpanRow {
        size: header.message.len(),
        trace_id: hexadecimal(&header.trace_id),
        start: header.start,
        ts: header.ts,
        marks: span.marks,
        span_id: hexadecimal(&header.span_id),
        parent_span_id: if header.is_root() { String::new() } else { hexadecimal(&header.parent_id) },
        service: text(header.service()),
        name: text(header.name),
        kind: header.kind as u8,
        duration: span.duration(),
        status: content.status as u8,
        status_message: text(content.status_message),
        resource_id: scope.resource.id,
        scope: (text(scope.name), text(scope.version), typed(&scope.attributes), text(scope.schema_url)),
        attributes: typed(&content.attributes),
        events: events.collect(),
        links: links.collect(),
        trace_state: text(content.trace_state),
        flags: header.flags,
        dropped_attributes: content.attributes.dropped(),
        dropped_events: dropped(&content.events, content.dropped_events),
        dropped_links: dropped(&content.links, content.dropped_links),
        peer: text(&span.call.peer),
        request: text(&span.request),
        is_request: !matches!(span.class, Class::None | Class::Library) && span.entry.entry_type != EntryType::Repeated,
    }
}

fn resource_row(resource: &Resource) -> ResourceRow {
    let attributes = &resource.attributes;
    (resource.id, text(resource.service), typed(attributes), attributes.dropped(), text(resource.schema_url))
}

fn typed(attributes: &Attributes) -> TypedAttributes {
    let items = || attributes.stored().iter();
    let pairs = items().map(|item| (text(item.key), text(&item.value.text())));
    (pairs.collect(), items().map(|item| char::from(item.value.type_letter())).collect())
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
