//! Rows of `spans_v2` in ClickHouse's format `RowBinary`. The collector's corrections/reading.py selects their columns.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::counting::Counting;
use super::decoding::parse_kind;
use super::entries::EntryType;
use super::requests::Class;
use super::span::{Header, SpanId, TraceId};
use super::topics::topics_of_key;
use crate::error::{Error, Result};
use crate::scopes::Scope;
use crate::wire::{Reader, write_field};

/// The columns of a span that depend on other spans.
#[derive(Clone, Copy, PartialEq)]
pub struct Verdict<'a> {
    pub marks: u8,
    pub sides: u8,
    pub class: Class,
    pub entry_type: EntryType,
    pub counting: u32,
    pub seeks: u16,
    pub request: &'a [u8],
    pub span_id: SpanId,
    pub parent_id: SpanId,
}

pub struct StoredSpan<'a> {
    /// Identifies the row.
    pub key: u64,
    /// Counted from 0.
    pub shard: usize,
    pub arrived: i64,
    pub resource_id: u64,
    pub service: &'a [u8],
    pub scope_name: &'a [u8],
    pub adjusted_count: f64,
    pub verdict: Verdict<'a>,
    trace_id: TraceId,
    ts: i64,
    start: u64,
    duration: u64,
    name: &'a [u8],
    kind: u8,
    flags: u32,
    workload: &'a [u8],
    topics: u8,
    /// The status, attributes, events and links as a `Span` of OTLP.
    message: Vec<u8>,
}

impl<'a> StoredSpan<'a> {
    pub fn header(&'a self, scope: &'a Scope<'a>) -> Header<'a> {
        let Counting { role, twins, .. } = Counting::decode(self.verdict.counting);
        Header {
            scope,
            message: &self.message,
            trace_id: self.trace_id,
            span_id: self.verdict.span_id,
            parent_id: self.verdict.parent_id,
            ts: self.ts,
            is_archived: false,
            start: self.start,
            end: self.start.saturating_add(self.duration),
            name: self.name,
            kind: parse_kind(self.kind.into()),
            flags: self.flags,
            topics: self.topics,
            role,
            workload: self.workload,
            index: 0,
            twins,
        }
    }
}

pub fn read_stored_spans(rows: &[u8]) -> Result<Vec<StoredSpan<'_>>> {
    let mut reader = Reader::new(rows);
    std::iter::from_fn(|| (!reader.is_empty()).then(|| read_span(&mut reader))).collect()
}

fn read_span<'a>(row: &mut Reader<'a>) -> Result<StoredSpan<'a>> {
    let mut span = StoredSpan {
        key: u64::from_le_bytes(row.array()?),
        shard: u16::from_le_bytes(row.array()?).into(),
        arrived: i64::from_le_bytes(row.array()?),
        resource_id: u64::from_le_bytes(row.array()?),
        service: row.delimited()?,
        scope_name: row.delimited()?,
        adjusted_count: f64::from_le_bytes(row.array()?),
        verdict: read_verdict(row)?,
        trace_id: row.array()?,
        ts: i64::from_le_bytes(row.array()?),
        start: u64::from_le_bytes(row.array()?),
        duration: u64::from_le_bytes(row.array()?),
        name: row.delimited()?,
        kind: u8::from_le_bytes(row.array()?),
        flags: u32::from_le_bytes(row.array()?),
        workload: row.delimited()?,
        topics: 0,
        message: Vec::new(),
    };
    let [status] = row.array()?;
    write_field(&mut span.message, 15, &[3 << 3, status]);
    span.topics = copy_attributes(row, 9, &mut span.message)?;
    for _ in 0..row.varint()? {
        let mut event = [&[1 << 3 | 1][..], &row.array::<8>()?].concat();
        write_field(&mut event, 2, row.delimited()?);
        copy_attributes(row, 3, &mut event)?;
        write_field(&mut span.message, 11, &event);
    }
    for _ in 0..row.varint()? {
        let mut link = [&[6 << 3 | 5][..], &row.array::<4>()?].concat();
        write_field(&mut link, 1, row.delimited()?);
        write_field(&mut link, 2, row.delimited()?);
        write_field(&mut span.message, 13, &link);
    }
    Ok(span)
}

fn read_verdict<'a>(row: &mut Reader<'a>) -> Result<Verdict<'a>> {
    let [marks, sides, class, entry_type] = row.array()?;
    let classes = [Class::Request, Class::Stream, Class::Library, Class::Sidecar];
    let entry_types = [EntryType::Root, EntryType::Remote, EntryType::Nested, EntryType::Repeated];
    Ok(Verdict {
        marks,
        sides,
        class: classes.into_iter().find(|&known| known as u8 == class).unwrap_or_default(),
        entry_type: entry_types.into_iter().find(|&known| known as u8 == entry_type).unwrap_or_default(),
        counting: u32::from_le_bytes(row.array()?),
        seeks: u16::from_le_bytes(row.array()?),
        request: row.delimited()?,
        span_id: row.array()?,
        parent_id: row.array()?,
    })
}

/// Reads the letters of types and a map, and writes a field for each attribute. Returns their topics.
///
/// Rules compare numbers and booleans as text, so only arrays get their type back.
fn copy_attributes(row: &mut Reader, number: u32, message: &mut Vec<u8>) -> Result<u8> {
    let (types, mut topics, mut value, mut attribute) = (row.delimited()?, 0, Vec::new(), Vec::new());
    for index in 0..row.varint()? as usize {
        let (key, text) = (row.delimited()?, row.delimited()?);
        topics |= topics_of_key(key);
        if types.get(index) == Some(&b'a') {
            let array = BASE64_STANDARD.decode(text).map_err(|_| Error::Malformed("an array is not in base64"))?;
            write_field(&mut value, 5, &array);
        } else {
            write_field(&mut value, 1, text);
        }
        write_field(&mut attribute, 1, key);
        write_field(&mut attribute, 2, &value);
        write_field(message, number, &attribute);
        value.clear();
        attribute.clear();
    }
    Ok(topics)
}
