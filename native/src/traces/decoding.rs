//! Decoding of the spans in OTLP requests.

use super::overrides::Overrides;
use super::sidecars::find_workload;
use super::span::{Content, Event, Header, Kind, Link, NO_PARENT, RejectedSpan, Status, counted_time, parse_ids};
use super::topics::find_topics;
use crate::attributes::Attributes;
use crate::error::Result;
use crate::frames::{DAY, SECOND, is_plausible};
use crate::scopes::Scope;
use crate::wire::{Reader, Wire};

const DEFAULT_RETENTION: i64 = 30 * DAY;

/// Returns the headers of the valid spans in all scopes, and the rejected spans.
pub fn read_headers<'a>(
    scopes: &'a [Scope<'a>],
    overrides: &Overrides,
) -> Result<(Vec<Header<'a>>, Vec<RejectedSpan<'a>>)> {
    let (mut headers, mut rejected_spans) = (Vec::new(), Vec::new());
    let archive_age = overrides.retention.map_or(DEFAULT_RETENTION, |seconds| i64::from(seconds) * SECOND);
    for (scope, message) in scopes.iter().flat_map(|scope| scope.items.iter().map(move |&span| (scope, span))) {
        let (mut trace_id, mut span_id, mut parent_id, mut name) = (&[][..], &[][..], NO_PARENT, &[][..]);
        let (mut kind, mut start, mut end, mut flags, mut topics) = (0, 0, 0, 0, 0);
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Bytes(id)) => trace_id = id,
                (2, Wire::Bytes(id)) => span_id = id,
                (4, Wire::Bytes(id)) => parent_id = id.try_into().unwrap_or(NO_PARENT),
                (5, Wire::Bytes(text)) => name = text,
                (6, Wire::Varint(number)) => kind = number,
                (7, Wire::Fixed64(time)) => start = time,
                (8, Wire::Fixed64(time)) => end = time,
                (9, Wire::Bytes(attribute)) => topics |= find_topics(attribute)?,
                (16, Wire::Fixed32(bits)) => flags = bits,
                _ => {}
            }
        }
        let resource = scope.resource;
        let received_at = resource.frame.received_at;
        let time = counted_time(start, end, received_at);
        let is_plausible = is_plausible(time, received_at);
        let is_archived = is_plausible && (time as i64) < received_at.saturating_sub(archive_age);
        let ts = if is_plausible && !is_archived { time as i64 } else { received_at };
        match parse_ids(trace_id, span_id) {
            Ok((trace_id, span_id)) => {
                let header = Header {
                    scope,
                    message,
                    trace_id,
                    span_id,
                    parent_id,
                    ts,
                    is_archived,
                    start,
                    end,
                    name,
                    kind: parse_kind(kind),
                    flags,
                    topics,
                    role: None,
                    workload: b"",
                    index: 0,
                    twins: 0,
                };
                headers.push(Header {
                    role: overrides.find_role(&header)?,
                    workload: find_workload(&header)?,
                    ..header
                })
            }
            Err(reason) => rejected_spans.push(RejectedSpan { resource, reason, trace_id, span_id, name }),
        }
    }
    Ok((headers, rejected_spans))
}

/// Decodes a span. Its attributes are appended to `attributes`, an empty list that may have memory already.
pub fn read_content<'a>(message: &'a [u8], attributes: Attributes<'a>) -> Result<Content<'a>> {
    let mut content = Content { attributes, ..Content::default() };
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (3, Wire::Bytes(state)) => content.trace_state = state,
            (4, Wire::Bytes(id)) => content.parent_id = id,
            (9, Wire::Bytes(attribute)) => content.attributes.push(attribute)?,
            (10, Wire::Varint(count)) => content.attributes.reported_dropped = count as u32,
            (11, Wire::Bytes(event)) => content.events.push(read_event(event)?),
            (12, Wire::Varint(count)) => content.dropped_events = count as u32,
            (13, Wire::Bytes(link)) => content.links.push(read_link(link)?),
            (14, Wire::Varint(count)) => content.dropped_links = count as u32,
            (15, Wire::Bytes(status)) => read_status(status, &mut content)?,
            _ => {}
        }
    }
    Ok(content)
}

pub fn parse_kind(number: u64) -> Kind {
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
