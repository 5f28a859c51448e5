//! The tables whose rows summarize several spans. storage's schema describes their columns.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::span::{KIND_TYPE, Kind, Span, marks};
use crate::attributes::{Attributes, stored};
use crate::block::{Block, MILLISECONDS, NANOSECONDS, SECONDS, TEXT, group_by};
use crate::frames::{DAY, HOUR, MILLISECOND, MINUTE, SECOND};

/// Longer durations count as this long, so that one wrong clock does not outweigh all other spans.
const MAX_DURATION: u64 = 30 * DAY as u64;
const BUCKETS_PER_OCTAVE: f64 = 32.0;
const ROOT: &str =
    "Tuple(missing UInt8, ts DateTime64(9, 'UTC'), span_id FixedString(8), service String, operation String)";

pub fn trace_index_block(spans: &[Span]) -> Block {
    let traces = group_by(spans, |span| (span.tenant(), span.trace_id, span.ts / DAY));
    let keys = || traces.iter().map(|(key, _)| key);
    let groups = || traces.iter().map(|(_, spans)| spans.as_slice());
    let end = |span: &Span| span.ts.wrapping_add(duration(span) as i64);
    let roots = Vec::from_iter(groups().filter_map(|spans| {
        spans.iter().min_by_key(|span| (!span.is_root(), span.ts, span.span_id, span.service(), span.content.name))
    }));
    let services = Vec::from_iter(groups().map(distinct_services));

    let mut block = Block::new("trace_index", traces.len());
    block.column("tenant", TEXT).dictionary(keys().map(|key| key.0));
    block.column("trace_id", "FixedString(16)").fixed(keys().map(|key| key.1));
    block.column("day", "Date").fixed(keys().map(|key| key.2 as u16));
    block.column("first", NANOSECONDS).fixed(groups().map(|spans| min(spans, |span| span.ts)));
    block.column("last", NANOSECONDS).fixed(groups().map(|spans| max(spans, |span| span.ts)));
    block.column("ended", NANOSECONDS).fixed(groups().map(|spans| max(spans, end)));
    block.column("spans", "UInt64").fixed(groups().map(|spans| spans.len() as u64));
    block.column("errors", "UInt64").fixed(groups().map(|spans| count(spans, |span| span.is_error())));
    block.column("corrected", "UInt64").fixed(groups().map(|spans| count(spans, is_corrected)));
    block.column("truncated", "UInt64").fixed(groups().map(|spans| count(spans, is_truncated)));
    block
        .column("root", ROOT)
        .fixed(roots.iter().map(|root| !root.is_root()))
        .fixed(roots.iter().map(|root| root.ts))
        .fixed(roots.iter().map(|root| root.span_id))
        .strings(roots.iter().map(|root| root.service()))
        .strings(roots.iter().map(|root| root.content.name));
    block.column("services", "Array(String)").offsets(services.iter().map(Vec::len)).strings(services.iter().flatten());
    block
}

/// Materialized views add these rows to `red_1h` and `red_1d`.
pub fn red_block(spans: &[Span]) -> Block {
    let operations = group_by(spans, |span| {
        let kind = span.content.kind;
        let is_entry = matches!(kind, Kind::Server | Kind::Consumer) || span.is_root();
        (span.tenant(), span.ts / HOUR, span.service(), span.content.name, kind, is_entry, start_of_minute(span))
    });
    let keys = || operations.iter().map(|(key, _)| key);
    let groups = || operations.iter().map(|(_, spans)| spans.as_slice());
    let sums = |value: fn(&Span) -> f64| {
        groups().map(move |spans| spans.iter().fold(0.0, |sum, span| sum + value(span) * span.adjusted_count))
    };
    let histograms = Vec::from_iter(groups().map(histogram));

    let mut block = Block::new("red_1m", operations.len());
    block.column("tenant", TEXT).dictionary(keys().map(|key| key.0));
    block.column("service", TEXT).dictionary(keys().map(|key| key.2));
    block.column("operation", TEXT).dictionary(keys().map(|key| key.3));
    block.column("kind", KIND_TYPE).fixed(keys().map(|key| key.4 as u8));
    block.column("entry", "Bool").fixed(keys().map(|key| key.5));
    block.column("minute", SECONDS).fixed(keys().map(|key| key.6));
    block.column("spans", "UInt64").fixed(groups().map(|spans| spans.len() as u64));
    block.column("truncated", "UInt64").fixed(groups().map(|spans| count(spans, is_truncated)));
    block.column("requests", "Float64").fixed(sums(|_| 1.0));
    block.column("errors", "Float64").fixed(sums(|span| f64::from(span.is_error())));
    block.column("duration_sum", "Float64").fixed(sums(|span| duration(span) as f64));
    block.column("duration_min", "UInt64").fixed(groups().map(|spans| min(spans, duration)));
    block.column("duration_max", "UInt64").fixed(groups().map(|spans| max(spans, duration)));
    block
        .column("buckets", "Map(Int16, Float64)")
        .offsets(histograms.iter().map(BTreeMap::len))
        .fixed(histograms.iter().flat_map(BTreeMap::keys).copied())
        .fixed(histograms.iter().flat_map(BTreeMap::values).copied());
    block.column("first_seen", MILLISECONDS).fixed(groups().map(|spans| min(spans, |span| span.ts) / MILLISECOND));
    block.column("last_seen", MILLISECONDS).fixed(groups().map(|spans| max(spans, |span| span.ts) / MILLISECOND));
    block
}

pub fn attribute_keys_block(spans: &[Span]) -> Block {
    // Whether a value was nested, and the latest start of a span, by tenant, key and scope.
    let mut keys = HashMap::<(&[u8], &[u8], &str), (bool, i64)>::default();
    for span in spans {
        for (scope, attributes) in attribute_lists(span) {
            for attribute in attributes.stored().iter().filter(|item| scope != "span" || item.value.is_nested()) {
                let (is_nested, last_seen) = keys.entry((span.tenant(), attribute.key, scope)).or_default();
                *is_nested |= attribute.value.is_nested();
                *last_seen = span.ts.max(*last_seen);
            }
        }
    }
    let rows = BTreeMap::from_iter(keys);

    let mut block = Block::new("attribute_keys", rows.len());
    block.column("tenant", TEXT).dictionary(rows.keys().map(|key| key.0));
    block.column("key", "String").strings(rows.keys().map(|key| key.1));
    block.column("scope", TEXT).dictionary(rows.keys().map(|key| key.2.as_bytes()));
    block.column("is_nested", "UInt8").fixed(rows.values().map(|row| row.0));
    block.column("last_seen", SECONDS).fixed(rows.values().map(|row| (row.1 / SECOND) as u32));
    block
}

/// Announces the spans of a segment, which `arrived` identifies. The spans must be in the order of their table.
pub fn arrivals_block(spans: &[Span], arrived: i64) -> Block {
    let minutes = Vec::from_iter(spans.chunk_by(|a, b| (a.ts / MINUTE, a.tenant()) == (b.ts / MINUTE, b.tenant())));
    let calls = minutes.iter().map(|spans| spans.iter().filter(|span| span.call.sides != 0).count() as u32);

    let mut block = Block::new("arrivals", minutes.len());
    block.column("tenant", TEXT).dictionary(minutes.iter().map(|spans| spans[0].tenant()));
    block.column("minute", SECONDS).fixed(minutes.iter().map(|spans| start_of_minute(&spans[0])));
    block.column("arrived", NANOSECONDS).fixed(minutes.iter().map(|_| arrived));
    block.column("spans", "UInt32").fixed(minutes.iter().map(|spans| spans.len() as u32));
    block.column("call_spans", "UInt32").fixed(calls);
    block
}

fn attribute_lists<'a>(span: &'a Span) -> impl Iterator<Item = (&'static str, &'a Attributes<'a>)> {
    let events = stored(&span.content.events).iter().map(|event| ("event", &event.attributes));
    let links = stored(&span.content.links).iter().map(|link| ("link", &link.attributes));
    [("span", &span.content.attributes), ("instrumentation", &span.scope.attributes)]
        .into_iter()
        .chain(events)
        .chain(links)
}

fn distinct_services<'a>(spans: &[&Span<'a>]) -> Vec<&'a [u8]> {
    let mut services = Vec::from_iter(spans.iter().map(|span| span.service()));
    services.sort_unstable();
    services.dedup();
    services
}

/// Returns an exponential histogram of the durations (docs/adr/0004).
fn histogram(spans: &[&Span]) -> BTreeMap<i16, f64> {
    let mut buckets = BTreeMap::new();
    for span in spans {
        let bucket = match duration(span) {
            0 => i16::MIN,
            duration => ((duration as f64).log2() * BUCKETS_PER_OCTAVE).ceil() as i16 - 1,
        };
        *buckets.entry(bucket).or_default() += span.adjusted_count;
    }
    buckets
}

fn start_of_minute(span: &Span) -> u32 {
    (span.ts / MINUTE * (MINUTE / SECOND)) as u32
}

fn duration(span: &Span) -> u64 {
    span.duration.min(MAX_DURATION)
}

fn is_corrected(span: &Span) -> bool {
    span.has_mark(marks::IMPLAUSIBLE_START | marks::END_BEFORE_START)
}

fn is_truncated(span: &Span) -> bool {
    span.has_mark(marks::TRUNCATED)
}

fn count(spans: &[&Span], condition: impl Fn(&Span) -> bool) -> u64 {
    spans.iter().filter(|span| condition(span)).count() as u64
}

fn min<T: Ord + Default>(spans: &[&Span], value: impl Fn(&Span) -> T) -> T {
    spans.iter().map(|span| value(span)).min().unwrap_or_default()
}

fn max<T: Ord + Default>(spans: &[&Span], value: impl Fn(&Span) -> T) -> T {
    spans.iter().map(|span| value(span)).max().unwrap_or_default()
}
