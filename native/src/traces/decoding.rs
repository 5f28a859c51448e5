//! Decoding of the scopes and spans in OTLP requests.

use super::calls::Call;
use super::sampling::adjusted_count;
use super::span::{Content, Event, Kind, Link, NO_PARENT, RejectedSpan, Scope, Span, Status, marks, parse_ids};
use crate::attributes::{Attributes, MAX_ITEMS};
use crate::error::Result;
use crate::frames::is_plausible;
use crate::resources::Resource;
use crate::wire::{Reader, Wire};

/// The fields of a span that are checked or corrected before they are stored.
#[derive(Default)]
struct Header<'a> {
    trace_id: &'a [u8],
    span_id: &'a [u8],
    parent_id: &'a [u8],
    start: u64,
    end: u64,
}

pub fn read_scopes<'a>(resources: &'a [Resource<'a>]) -> Result<Vec<Scope<'a>>> {
    resources.iter().flat_map(|resource| resource.scopes.iter().map(move |scope| read_scope(resource, scope))).collect()
}

/// Returns the valid spans of all scopes, and the rejected ones.
pub fn read_spans<'a>(scopes: &'a [Scope<'a>]) -> Result<(Vec<Span<'a>>, Vec<RejectedSpan<'a>>)> {
    let mut spans = Vec::with_capacity(scopes.iter().map(|scope| scope.spans.len()).sum());
    let mut rejected_spans = Vec::new();
    // Consecutive spans are similar, so the previous one tells how much memory attributes need.
    let mut expected_attributes = 0;
    for scope in scopes {
        for message in &scope.spans {
            let (header, content) = read_span(message, expected_attributes)?;
            expected_attributes = content.attributes.all.len();
            match create_span(scope, &header, content) {
                Ok(span) => spans.push(span),
                Err(rejected_span) => rejected_spans.push(rejected_span),
            }
        }
    }
    Ok((spans, rejected_spans))
}

fn read_scope<'a>(resource: &'a Resource<'a>, message: &'a [u8]) -> Result<Scope<'a>> {
    let attributes = Attributes::default();
    let mut scope = Scope { resource, name: b"", version: b"", attributes, schema_url: b"", spans: Vec::new() };
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(message)) => read_instrumentation_scope(message, &mut scope)?,
            (2, Wire::Bytes(span)) => scope.spans.push(span),
            (3, Wire::Bytes(url)) => scope.schema_url = url,
            _ => {}
        }
    }
    Ok(scope)
}

fn read_instrumentation_scope<'a>(message: &'a [u8], scope: &mut Scope<'a>) -> Result<()> {
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(name)) => scope.name = name,
            (2, Wire::Bytes(version)) => scope.version = version,
            (3, Wire::Bytes(attribute)) => scope.attributes.push(attribute)?,
            _ => {}
        }
    }
    Ok(())
}

fn read_span(message: &[u8], expected_attributes: usize) -> Result<(Header<'_>, Content<'_>)> {
    let (mut header, mut content) = (Header::default(), Content::default());
    content.attributes.all.reserve_exact(expected_attributes);
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(id)) => header.trace_id = id,
            (2, Wire::Bytes(id)) => header.span_id = id,
            (3, Wire::Bytes(state)) => content.trace_state = state,
            (4, Wire::Bytes(id)) => header.parent_id = id,
            (5, Wire::Bytes(name)) => content.name = name,
            (6, Wire::Varint(kind)) => content.kind = parse_kind(kind),
            (7, Wire::Fixed64(time)) => header.start = time,
            (8, Wire::Fixed64(time)) => header.end = time,
            (9, Wire::Bytes(attribute)) => content.attributes.push(attribute)?,
            (10, Wire::Varint(count)) => content.attributes.reported_dropped = count as u32,
            (11, Wire::Bytes(event)) => content.events.push(read_event(event)?),
            (12, Wire::Varint(count)) => content.dropped_events = count as u32,
            (13, Wire::Bytes(link)) => content.links.push(read_link(link)?),
            (14, Wire::Varint(count)) => content.dropped_links = count as u32,
            (15, Wire::Bytes(status)) => read_status(status, &mut content)?,
            (16, Wire::Fixed32(flags)) => content.flags = flags,
            _ => {}
        }
    }
    Ok((header, content))
}

fn parse_kind(number: u64) -> Kind {
    match number as u32 {
        1 => Kind::Internal,
        2 => Kind::Server,
        3 => Kind::Client,
        4 => Kind::Producer,
        5 => Kind::Consumer,
        _ => Kind::Unspecified,
    }
}

fn read_status<'a>(message: &'a [u8], content: &mut Content<'a>) -> Result<()> {
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (2, Wire::Bytes(text)) => content.status_message = text,
            (3, Wire::Varint(code)) => {
                content.status = match code as u32 {
                    1 => Status::Ok,
                    2 => Status::Error,
                    _ => Status::Unset,
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn read_event(message: &[u8]) -> Result<Event<'_>> {
    let mut event = Event::default();
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Fixed64(time)) => event.time = time,
            (2, Wire::Bytes(name)) => event.name = name,
            (3, Wire::Bytes(attribute)) => event.attributes.push(attribute)?,
            (4, Wire::Varint(count)) => event.attributes.reported_dropped = count as u32,
            _ => {}
        }
    }
    Ok(event)
}

fn read_link(message: &[u8]) -> Result<Link<'_>> {
    let mut link = Link::default();
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(id)) => link.trace_id = id,
            (2, Wire::Bytes(id)) => link.span_id = id,
            (3, Wire::Bytes(state)) => link.trace_state = state,
            (4, Wire::Bytes(attribute)) => link.attributes.push(attribute)?,
            (5, Wire::Varint(count)) => link.attributes.reported_dropped = count as u32,
            (6, Wire::Fixed32(flags)) => link.flags = flags,
            _ => {}
        }
    }
    Ok(link)
}

fn create_span<'a>(
    scope: &'a Scope<'a>,
    header: &Header<'a>,
    content: Content<'a>,
) -> std::result::Result<Span<'a>, RejectedSpan<'a>> {
    let Header { trace_id, span_id, parent_id, start, end } = *header;
    let resource = scope.resource;
    let (trace_id, span_id) = parse_ids(trace_id, span_id).map_err(|reason| RejectedSpan {
        resource,
        reason,
        trace_id,
        span_id,
        name: content.name,
    })?;
    let has_plausible_start = is_plausible(start, resource.frame.received_at);
    let ts = if has_plausible_start { start as i64 } else { resource.frame.received_at };
    let marks = [
        (marks::IMPLAUSIBLE_START, !has_plausible_start),
        (marks::END_BEFORE_START, end < start),
        (marks::INVALID_PARENT, !matches!(parent_id.len(), 0 | 8)),
        (marks::TRUNCATED, is_truncated(&content)),
    ];
    Ok(Span {
        scope,
        trace_id,
        span_id,
        parent_id: parent_id.try_into().unwrap_or(NO_PARENT),
        ts,
        clock_offset: (start as i64).wrapping_sub(ts),
        duration: end.saturating_sub(start),
        marks: marks.iter().map(|&(mark, is_set)| mark * u8::from(is_set)).sum(),
        adjusted_count: adjusted_count(content.trace_state),
        content,
        call: Call::default(),
    })
}

fn is_truncated(content: &Content) -> bool {
    content.attributes.is_truncated()
        || content.events.len().max(content.links.len()) > MAX_ITEMS
        || content.events.iter().any(|event| event.attributes.is_truncated())
        || content.links.iter().any(|link| link.attributes.is_truncated())
}
