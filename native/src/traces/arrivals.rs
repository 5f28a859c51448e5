//! The table `arrivals`, which says how many spans a segment has for each tenant and minute.

use super::span::Span;
use crate::block::{Block, NANOSECONDS, SECONDS, TEXT};
use crate::frames::start_of_minute;
use crate::short_texts::is_equal;

#[derive(Default)]
pub struct Arrivals<'a>(Vec<Row<'a>>);

struct Row<'a> {
    tenant: &'a [u8],
    minute: u32,
    arrived: i64,
    spans: i32,
    call_spans: i32,
    seeks: u16,
}

impl<'a> Arrivals<'a> {
    /// Counts a span of the segment `arrived`. Spans must be sorted by tenant, minute and segment.
    ///
    /// count: 1 for a new span, -1 for a copy that is deleted, and 0 for a span that has changed.
    pub fn add(&mut self, span: &Span<'a>, arrived: i64, count: i32) {
        let (tenant, minute) = (span.header.tenant(), start_of_minute(span.header.ts));
        let (call_spans, seeks) = (count * i32::from(span.call.sides != 0), span.entry.seeks);
        match self.0.last_mut() {
            Some(row) if row.minute == minute && row.arrived == arrived && is_equal(row.tenant, tenant) => {
                row.spans += count;
                row.call_spans += call_spans;
                row.seeks |= seeks;
            }
            _ => self.0.push(Row { tenant, minute, arrived, spans: count, call_spans, seeks }),
        }
    }

    pub fn into_block(self) -> Block {
        let rows = || self.0.iter();
        let mut block = Block::new("arrivals", self.0.len());
        block.column("tenant", TEXT).dictionary(rows().map(|row| row.tenant));
        block.column("minute", SECONDS).fixed(rows().map(|row| row.minute));
        block.column("arrived", NANOSECONDS).fixed(rows().map(|row| row.arrived));
        block.column("spans", "Int32").fixed(rows().map(|row| row.spans));
        block.column("call_spans", "Int32").fixed(rows().map(|row| row.call_spans));
        block.column("seeks", "UInt16").fixed(rows().map(|row| row.seeks));
        block
    }
}
