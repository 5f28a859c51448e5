//! The blocks of `logs`, and of the tables that summarize its rows.

use foldhash::HashMap;

use super::record::Record;
use crate::attribute_keys::AttributeKeys;
use crate::block::{ATTRIBUTES, Block, NANOSECONDS, SECONDS, TEXT, group_by, sorted};
use crate::frames::{MINUTE, start_of_minute};

/// The interval in the sorting key of `logs`.
const SORTING_INTERVAL: i64 = 5 * MINUTE;
/// These stay in the processor's cache while their columns are written.
const RECORDS_AT_A_TIME: usize = 128;

/// Sorts records like `logs`, so that ClickHouse does not have to.
pub fn sort<'a>(records: impl Iterator<Item = &'a Record<'a>>) -> Vec<&'a Record<'a>> {
    let mut groups = group_by(records, |record| (record.tenant(), record.ts / SORTING_INTERVAL, record.service()));
    groups.iter_mut().for_each(|(_, group)| group.sort_by_key(|record| record.ts));
    groups.into_iter().flat_map(|(_, group)| group).collect()
}

/// `arrived` identifies the segment.
pub fn logs_block(records: &[&Record], arrived: i64) -> Block {
    let mut block = Block::new("logs", 0);
    for records in records.chunks(RECORDS_AT_A_TIME) {
        let rows = || records.iter();
        let scopes = || rows().map(|record| record.scope);
        let items = || rows().flat_map(|record| &record.attributes);
        let types = rows().map(|record| Vec::from_iter(record.attributes.iter().map(|item| item.letter)));
        block.add_rows(records.len());
        block.column("tenant", TEXT).dictionary(rows().map(|record| record.tenant()));
        block.column("arrived", NANOSECONDS).fixed(rows().map(|_| arrived));
        block.column("position", "UInt32").fixed(rows().map(|record| record.position));
        block.column("ts", NANOSECONDS).fixed(rows().map(|record| record.ts));
        block.column("trace_id", "FixedString(16)").fixed(rows().map(|record| record.trace_id));
        block.column("span_id", "FixedString(8)").fixed(rows().map(|record| record.span_id));
        block.column("service", TEXT).dictionary(rows().map(|record| record.service()));
        block.column("resource_id", "UInt64").fixed(scopes().map(|scope| scope.resource.id));
        block.column("scope_name", TEXT).dictionary(scopes().map(|scope| scope.name));
        block.column("scope_version", TEXT).dictionary(scopes().map(|scope| scope.version));
        block.column("scope_attributes", ATTRIBUTES).attributes(scopes().map(|scope| &scope.attributes));
        block.column("scope_attribute_types", TEXT).attribute_types(scopes().map(|scope| &scope.attributes));
        block.column("severity", "UInt8").fixed(rows().map(|record| record.severity));
        block.column("severity_text", TEXT).dictionary(rows().map(|record| &record.severity_text));
        block.column("event_name", TEXT).dictionary(rows().map(|record| record.event_name));
        block.column("body", "String").strings(rows().map(|record| &record.body));
        block.column("shape", "UInt64").fixed(rows().map(|record| record.shape));
        block
            .column("attributes", ATTRIBUTES)
            .offsets(rows().map(|record| record.attributes.len()))
            .dictionary(items().map(|item| &item.key))
            .strings(items().map(|item| &item.text));
        block.column("attribute_types", TEXT).dictionary(types);
        block.column("flags", "UInt32").fixed(rows().map(|record| record.flags));
        block.column("dropped_attributes", "UInt32").fixed(rows().map(|record| record.dropped_attributes));
        block.column("clock_offset", "Int64").fixed(rows().map(|record| record.clock_offset));
        block.column("marks", "UInt8").fixed(rows().map(|record| record.marks));
        block.column("message_key", TEXT).dictionary(rows().map(|record| &record.message_key));
        block.column("level_key", TEXT).dictionary(rows().map(|record| &record.level_key));
        block.column("first_member", "UInt16").fixed(rows().map(|record| record.first_member));
        // Most layouts repeat, so a dictionary keeps the block small. ClickHouse converts it to the table's `String`.
        block.column("layout", TEXT).dictionary(rows().map(|record| &record.layout.text));
    }
    block
}

/// Returns the blocks of `log_counts_1m` and `log_arrivals`.
pub fn count_blocks(records: &[&Record], arrived: i64) -> (Block, Block) {
    let mut totals = HashMap::<_, (u64, u64)>::default();
    for record in records {
        let total =
            totals.entry((record.tenant(), start_of_minute(record.ts), record.service(), record.severity)).or_default();
        let attribute_bytes: usize = record.attributes.iter().map(|item| item.key.len() + item.text.len()).sum();
        *total = (total.0 + 1, total.1 + (record.body.len() + attribute_bytes) as u64);
    }
    let (keys, totals) = sorted(&totals);
    let mut counts = Block::new("log_counts_1m", keys.len());
    counts.column("tenant", TEXT).dictionary(keys.iter().map(|key| key.0));
    counts.column("minute", SECONDS).fixed(keys.iter().map(|key| key.1));
    counts.column("service", TEXT).dictionary(keys.iter().map(|key| key.2));
    counts.column("severity", "UInt8").fixed(keys.iter().map(|key| key.3));
    counts.column("records", "UInt64").fixed(totals.iter().map(|total| total.0));
    counts.column("bytes", "UInt64").fixed(totals.iter().map(|total| total.1));

    let minutes = group_by(keys.iter().zip(&totals), |(key, _)| (key.0, key.1));
    let records = minutes.iter().map(|(_, rows)| rows.iter().map(|(_, total)| total.0 as u32).sum::<u32>());
    let mut arrivals = Block::new("log_arrivals", minutes.len());
    arrivals.column("tenant", TEXT).dictionary(minutes.iter().map(|(key, _)| key.0));
    arrivals.column("minute", SECONDS).fixed(minutes.iter().map(|(key, _)| key.1));
    arrivals.column("arrived", NANOSECONDS).fixed(minutes.iter().map(|_| arrived));
    arrivals.column("records", "UInt32").fixed(records);
    (counts, arrivals)
}

/// Lists all keys of scopes, and the keys of records that have nested values.
pub fn keys_block(records: &[&Record]) -> Block {
    let mut keys = AttributeKeys::default();
    for record in records {
        for item in record.attributes.iter().filter(|item| matches!(item.letter, b'a' | b'k' | b'j')) {
            keys.add(record.tenant(), "log", &item.key, true, record.ts);
        }
        for item in record.scope.attributes.stored() {
            keys.add(record.tenant(), "instrumentation", item.key, item.value.is_nested(), record.ts);
        }
    }
    keys.into_block()
}
