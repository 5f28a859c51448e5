//! The table `trace_index`, which has a row for each trace and day.

use super::rare_columns::used_columns;
use super::red::limited_duration;
use super::span::{Span, SpanId, marks};
use crate::block::{Block, NANOSECONDS, TEXT};
use crate::frames::DAY;
use crate::short_texts::is_equal;

const ROOT: &str =
    "Tuple(missing UInt8, ts DateTime64(9, 'UTC'), span_id FixedString(8), service String, operation String)";

/// A row for each run of spans of one trace. In the order of `spans_v2`, most traces are a single run.
#[derive(Default)]
pub struct TraceIndex<'a>(Vec<Row<'a>>);

struct Row<'a> {
    tenant: &'a [u8],
    trace_id: u128,
    day: u16,
    first: i64,
    last: i64,
    ended: i64,
    spans: i64,
    errors: i64,
    corrected: i64,
    truncated: i64,
    uses: u16,
    root: Root<'a>,
    services: Vec<&'a [u8]>,
}

/// The smallest one is the earliest span without a parent, or else the earliest span.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Root<'a> {
    has_parent: bool,
    ts: i64,
    span_id: SpanId,
    service: &'a [u8],
    name: &'a [u8],
}

impl<'a> Row<'a> {
    /// Returns the row of a span, but without its service.
    fn of(span: &Span<'a>, sign: i64) -> Self {
        let (header, name, start) = (&span.header, span.header.name, span.start());
        let duration = if span.is_long() { span.duration() } else { limited_duration(span) };
        // A part of a Zipkin span is its own parent. If it has no time, its arrival must not lengthen the trace.
        let has_end = !(span.has_mark(marks::IMPLAUSIBLE_TIME) && header.parent_id == header.span_id);
        Self {
            tenant: header.tenant(),
            trace_id: u128::from_be_bytes(header.trace_id),
            day: (header.ts / DAY) as u16,
            first: start,
            last: header.ts,
            ended: if has_end { start.wrapping_add(duration as i64).max(0) } else { 0 },
            spans: sign,
            errors: sign * i64::from(span.is_error()),
            corrected: sign * i64::from(span.has_mark(marks::IMPLAUSIBLE_TIME | marks::END_BEFORE_START)),
            truncated: sign * i64::from(span.has_mark(marks::TRUNCATED)),
            uses: used_columns(span),
            root: Root {
                has_parent: !span.is_root(),
                ts: start,
                span_id: header.span_id,
                service: header.service(),
                name,
            },
            services: Vec::new(),
        }
    }

    /// Adds another row if it has the same tenant, trace and day, and returns whether it has.
    #[inline]
    fn merge(&mut self, other: &Self) -> bool {
        if self.trace_id != other.trace_id || self.day != other.day || !is_equal(self.tenant, other.tenant) {
            return false;
        }
        self.first = self.first.min(other.first);
        self.last = self.last.max(other.last);
        self.ended = self.ended.max(other.ended);
        self.spans += other.spans;
        self.errors += other.errors;
        self.corrected += other.corrected;
        self.truncated += other.truncated;
        self.uses |= other.uses;
        self.root = self.root.min(other.root);
        self.services.extend(&other.services);
        true
    }
}

impl<'a> TraceIndex<'a> {
    /// Counts a span with the sign 1, or takes it back with -1.
    pub fn add(&mut self, span: &Span<'a>, sign: i64) {
        let row = Row::of(span, sign);
        if !self.0.last_mut().is_some_and(|last| last.merge(&row)) {
            self.0.push(row);
        }
        let service = span.header.service();
        if let Some(Row { services, .. }) = self.0.last_mut()
            && !services.last().is_some_and(|last| is_equal(last, service))
        {
            services.push(service);
        }
    }

    pub fn into_block(mut self) -> Block {
        // The rows of each ten seconds are sorted already, of which only the stable sort takes advantage.
        self.0.sort_by_key(|row| (row.tenant, row.trace_id, row.day));
        self.0.dedup_by(|next, previous| previous.merge(next));
        for row in &mut self.0 {
            row.services.sort_unstable();
            row.services.dedup();
        }
        let rows = || self.0.iter();

        let mut block = Block::new("trace_index", self.0.len());
        block.column("tenant", TEXT).dictionary(rows().map(|row| row.tenant));
        block.column("trace_id", "FixedString(16)").fixed(rows().map(|row| row.trace_id.to_be_bytes()));
        block.column("day", "Date").fixed(rows().map(|row| row.day));
        block.column("first", NANOSECONDS).fixed(rows().map(|row| row.first));
        block.column("last", NANOSECONDS).fixed(rows().map(|row| row.last));
        block.column("ended", NANOSECONDS).fixed(rows().map(|row| row.ended));
        block.column("spans", "UInt64").fixed(rows().map(|row| row.spans));
        block.column("errors", "UInt64").fixed(rows().map(|row| row.errors));
        block.column("corrected", "UInt64").fixed(rows().map(|row| row.corrected));
        block.column("truncated", "UInt64").fixed(rows().map(|row| row.truncated));
        block.column("uses", "UInt16").fixed(rows().map(|row| row.uses));
        block
            .column("root", ROOT)
            .fixed(rows().map(|row| row.root.has_parent))
            .fixed(rows().map(|row| row.root.ts))
            .fixed(rows().map(|row| row.root.span_id))
            .strings(rows().map(|row| row.root.service))
            .strings(rows().map(|row| row.root.name));
        block
            .column("services", "Array(String)")
            .offsets(rows().map(|row| row.services.len()))
            .strings(rows().flat_map(|row| &row.services));
        block
    }
}
