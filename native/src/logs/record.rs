//! A log record with the values that are stored for it.

use super::body::{Item, Text, add_flat, read_deepest};
use super::layout::{Layout, Place, create_layout};
use super::level::{derive_level, severity};
use super::line::Line;
use super::members::{keep_attributes, place_members, remove_known_pairs, rename_hidden_members};
use super::pairs::find_pairs;
use super::text::{find_id, has_stack, parse_id, shape};
use crate::attributes::{Attribute, MAX_ITEMS, Value, dropped, stored};
use crate::error::Result;
use crate::frames::{SECOND, is_plausible};
use crate::hash::{jump_hash, shard_of};
use crate::scopes::Scope;
use crate::wire::{Reader, Wire};

const TRACE_KEYS: &[&str] =
    &["trace_id", "traceId", "traceID", "trace.id", "otelTraceID", "TraceId", "@tr", "mdc.trace_id", "mdc.traceId"];
const SPAN_KEYS: &[&str] =
    &["span_id", "spanId", "spanID", "span.id", "otelSpanID", "SpanId", "@sp", "mdc.span_id", "mdc.spanId"];
const STACK_KEYS: &[&str] = &[
    "err.stack",
    "error.stack",
    "error.stack_trace",
    "stack",
    "stack_trace",
    "stacktrace",
    "exception",
    "exc_info",
    "Exception",
    "@x",
];
const STACK: &[u8] = b"exception.stacktrace";

/// Bits of the column `marks`.
mod marks {
    pub const IMPLAUSIBLE_TIME: u8 = 1;
    pub const NO_TIME: u8 = 2;
    pub const DERIVED_SEVERITY: u8 = 4;
    pub const TRUNCATED: u8 = 8;
    pub const STRUCTURED: u8 = 16;
    pub const DERIVED_ID: u8 = 32;
    pub const EXCEPTION: u8 = 64;
    pub const INVALID_ID: u8 = 128;
}

pub struct Record<'a> {
    pub scope: &'a Scope<'a>,
    pub position: u32,
    pub ts: i64,
    pub clock_offset: i64,
    pub trace_id: [u8; 16],
    pub span_id: [u8; 8],
    pub severity: u8,
    pub severity_text: Text<'a>,
    pub event_name: &'a [u8],
    pub body: Text<'a>,
    pub shape: u64,
    pub attributes: Vec<Item<'a>>,
    pub dropped_attributes: u32,
    pub flags: u32,
    pub marks: u8,
    pub message_key: Text<'a>,
    pub level_key: Text<'a>,
    pub first_member: u16,
    pub layout: Layout,
}

/// The fields of a record, as they were sent.
#[derive(Default)]
struct Fields<'a> {
    time: u64,
    observed_time: u64,
    severity_number: u32,
    severity_text: &'a [u8],
    body: Value<'a>,
    dropped_attributes: u32,
    flags: u32,
    trace_id: &'a [u8],
    span_id: &'a [u8],
    event_name: &'a [u8],
}

impl<'a> Record<'a> {
    /// Converts a serialized `LogRecord`. See `join_keys` for `prefix_budget`.
    pub fn read(scope: &'a Scope<'a>, message: &'a [u8], position: u32, prefix_budget: &mut usize) -> Result<Self> {
        let mut items = Vec::new();
        let sent =
            read_deepest(&mut items, prefix_budget, |depth, items, budget| read_fields(message, depth, items, budget))?;
        let attribute_count = items.len();
        let line = Line::read(sent.body, &mut items, prefix_budget)?;
        let body = &line.message;

        let has_number = (1..=24).contains(&sent.severity_number);
        let sent_severity = if has_number { sent.severity_number as u8 } else { severity(sent.severity_text) };
        let (level, level_at) =
            if sent_severity > 0 { Default::default() } else { derive_level(&items, line.first_member, line.prose()) };
        let severity = sent_severity.max(severity(&level));
        let level_at = level_at.filter(|&index| index >= line.first_member && sent.severity_text.is_empty());
        let level_key = level_at.map(|index| items[index].key.clone()).unwrap_or_default();
        let (trace_id, trace_at) = derive_id(sent.trace_id, &items, TRACE_KEYS, &body.text, b"trace");
        let (span_id, span_at) = derive_id(sent.span_id, &items, SPAN_KEYS, &body.text, b"span");
        let has_exception_type = !text_of(&items, b"exception.type").is_empty();
        let stack_at = find_stack(&items, line.first_member);
        let mut pairs = find_pairs(line.prose());
        rename_hidden_members(&mut items, attribute_count..line.first_member, &pairs);
        remove_known_pairs(&mut pairs, &items, scope.resource);
        let (mut first_member, mut layout) = (attribute_count, Layout::default());
        if items.len() > attribute_count {
            let columns = [
                (line.message_at, Place::Body),
                (level_at, Place::Level),
                (trace_at, Place::TraceId),
                (span_at, Place::SpanId),
            ];
            let places = place_members(&mut items, attribute_count, line.first_member, columns);
            layout = create_layout(&line, &items, &places, &level);
            if let Some(index) = stack_at {
                items[index].key = STACK.into();
            }
            first_member = keep_attributes(&mut items, &places, line.first_member);
        }
        items.append(&mut pairs);
        let is_truncated = body.is_cut || items.len() > MAX_ITEMS || items.iter().any(|item| item.is_cut);
        if is_truncated {
            // It would contain what the limits cut off.
            layout = Layout::default();
        }

        let arrival = scope.resource.frame.received_at;
        let time = [sent.time, sent.observed_time].into_iter().find(|&time| time > 0).unwrap_or(arrival as u64);
        let ts = if is_plausible(time, arrival) { time as i64 } else { arrival };
        let is_derived = |id: &[u8], sent: &[u8]| id != sent && id.iter().any(|&byte| byte != 0);
        let marks = [
            (marks::IMPLAUSIBLE_TIME, ts != time as i64),
            (marks::NO_TIME, sent.time == 0),
            (marks::DERIVED_SEVERITY, severity > 0 && !has_number),
            (marks::TRUNCATED, is_truncated),
            (marks::STRUCTURED, line.is_structured),
            (marks::DERIVED_ID, is_derived(&trace_id, sent.trace_id) || is_derived(&span_id, sent.span_id)),
            (
                marks::EXCEPTION,
                has_exception_type || has_stack(text_of(stored(&items), STACK)) || has_stack(&body.text),
            ),
            (marks::INVALID_ID, !matches!((sent.trace_id.len(), sent.span_id.len()), (0 | 16, 0 | 8))),
        ];
        let dropped_attributes = dropped(&items, sent.dropped_attributes);
        items.truncate(MAX_ITEMS);
        items.shrink_to(MAX_ITEMS);
        Ok(Self {
            scope,
            position,
            ts,
            clock_offset: (time as i64).wrapping_sub(ts),
            trace_id,
            span_id,
            severity,
            severity_text: if sent.severity_text.is_empty() { level } else { sent.severity_text.into() },
            event_name: sent.event_name,
            shape: shape(&body.text),
            body: line.message.text,
            attributes: items,
            dropped_attributes,
            flags: sent.flags,
            marks: marks.iter().map(|&(mark, is_set)| mark * u8::from(is_set)).sum(),
            message_key: line.message.key,
            level_key,
            first_member: first_member.min(MAX_ITEMS) as u16,
            layout,
        })
    }

    /// Gives a record the time of its arrival if it is older than some nanoseconds.
    pub fn limit_age(&mut self, max_age: i64) {
        let arrival = self.scope.resource.frame.received_at;
        if arrival - self.ts > max_age {
            (self.ts, self.clock_offset) = (arrival, self.ts - arrival);
            self.marks |= marks::IMPLAUSIBLE_TIME;
        }
    }

    /// Returns whether more was sent than is stored.
    pub fn is_truncated(&self) -> bool {
        self.marks & marks::TRUNCATED != 0
    }

    pub fn tenant(&self) -> &'a [u8] {
        self.scope.resource.frame.tenant
    }

    pub fn service(&self) -> &'a [u8] {
        self.scope.resource.service
    }

    pub fn shard(&self, shards: u32) -> u32 {
        if self.trace_id == [0; 16] {
            jump_hash((self.ts / SECOND) as u64, shards)
        } else {
            shard_of(&self.trace_id, shards)
        }
    }
}

fn read_fields<'a>(
    message: &'a [u8],
    depth: usize,
    attributes: &mut Vec<Item<'a>>,
    prefix_budget: &mut usize,
) -> Result<Fields<'a>> {
    let mut fields = Fields::default();
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Fixed64(time)) => fields.time = time,
            (2, Wire::Varint(number)) => fields.severity_number = number as u32,
            (3, Wire::Bytes(text)) => fields.severity_text = text,
            (5, Wire::Bytes(body)) => fields.body.merge(body)?,
            (6, Wire::Bytes(attribute)) => {
                let Attribute { key, value } = Attribute::read(attribute)?;
                add_flat(key.into(), value, depth, attributes, prefix_budget)?
            }
            (7, Wire::Varint(count)) => fields.dropped_attributes = count as u32,
            (8, Wire::Fixed32(flags)) => fields.flags = flags,
            (9, Wire::Bytes(id)) => fields.trace_id = id,
            (10, Wire::Bytes(id)) => fields.span_id = id,
            (11, Wire::Fixed64(time)) => fields.observed_time = time,
            (12, Wire::Bytes(name)) => fields.event_name = name,
            _ => {}
        }
    }
    Ok(fields)
}

/// Returns an id, and the index of the item that has the same one.
#[inline(always)]
fn derive_id<const N: usize>(
    sent: &[u8],
    items: &[Item],
    keys: &[&str],
    body: &[u8],
    name: &[u8],
) -> ([u8; N], Option<usize>) {
    let is_valid = |id: &[u8; N]| *id != [0; N];
    let candidates = items.iter().enumerate().filter(|(_, item)| item.text.len() == 2 * N && item.rank(keys).is_some());
    let in_item = candidates.filter_map(|(index, item)| Some((parse_id(&item.text).filter(is_valid)?, index))).next();
    let id = sent.try_into().ok().filter(is_valid).or(in_item.map(|(id, _)| id)).or_else(|| find_id(body, name));
    (id.unwrap_or([0; N]), in_item.filter(|item| Some(item.0) == id).map(|(_, index)| index))
}

fn text_of<'a>(items: &'a [Item], key: &[u8]) -> &'a [u8] {
    items.iter().find(|item| *item.key == *key).map_or(&[], |item| &item.text)
}

/// Returns the index of the member that gets the standard key for a stack trace.
fn find_stack(items: &[Item], first_member: usize) -> Option<usize> {
    (first_member..items.len())
        .find(|&index| items[index].rank(STACK_KEYS).is_some() && has_stack(&items[index].text))
        .filter(|_| items.iter().all(|item| *item.key != *STACK))
}
