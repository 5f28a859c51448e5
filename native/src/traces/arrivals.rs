//! The table `arrivals`, which says how many spans a segment has for each tenant and minute.

use foldhash::HashMap;

use super::span::Span;
use crate::block::{Block, NANOSECONDS, SECONDS, TEXT, sorted};
use crate::frames::start_of_minute;

/// Rows by tenant and minute.
#[derive(Default)]
pub struct Arrivals<'a>(HashMap<(&'a [u8], u32), Row>);

#[derive(Default)]
struct Row {
    spans: u32,
    call_spans: u32,
}

impl<'a> Arrivals<'a> {
    pub fn add(&mut self, span: &Span<'a>) {
        let row = self.0.entry((span.header.tenant(), start_of_minute(span.header.ts))).or_default();
        row.spans += 1;
        row.call_spans += u32::from(span.call.sides != 0);
    }

    /// `arrived` identifies the segment.
    pub fn into_block(self, arrived: i64) -> Block {
        let (keys, rows) = sorted(&self.0);
        let mut block = Block::new("arrivals", rows.len());
        block.column("tenant", TEXT).dictionary(keys.iter().map(|key| key.0));
        block.column("minute", SECONDS).fixed(keys.iter().map(|key| key.1));
        block.column("arrived", NANOSECONDS).fixed(rows.iter().map(|_| arrived));
        block.column("spans", "UInt32").fixed(rows.iter().map(|row| row.spans));
        block.column("call_spans", "UInt32").fixed(rows.iter().map(|row| row.call_spans));
        block
    }
}
