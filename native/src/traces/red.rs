//! The table `red_1m`: rate, errors and duration by operation and minute. Views add its rows to hours and days.

use std::borrow::Cow;

use foldhash::HashMap;

use super::budget::{Budgets, Names};
use super::entries::{ENTRY_TYPE, EntryType};
use super::overrides::Role;
use super::requests::{CLASS_TYPE, Class};
use super::span::{KIND_TYPE, Kind, Span, Status, marks};
use crate::block::{Block, MILLISECONDS, SECONDS, TEXT, sorted};
use crate::frames::{DAY, HOUR, MILLISECOND, start_of_minute};

const BUCKETS_PER_OCTAVE: f64 = 32.0;

#[derive(Default)]
pub struct Red<'a>(HashMap<Key<'a>, Row>);

/// The sorting key of the table. Texts that are mostly empty are optional, because libc is slow to compare empty ones.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Key<'a> {
    tenant: &'a [u8],
    hour: i64,
    service: &'a [u8],
    operation: Cow<'a, [u8]>,
    kind: Kind,
    is_entry: bool,
    minute: u32,
    environment: Option<Cow<'a, [u8]>>,
    class: Class,
    request: Option<Cow<'a, [u8]>>,
    workload: Option<Cow<'a, [u8]>>,
    entry_type: EntryType,
}

/// Negative counts are stored as their complement, with which the sums of `UInt64` are right.
#[derive(Default)]
struct Row {
    spans: i64,
    truncated: i64,
    declared: i64,
    corrections: u64,
    requests: f64,
    /// By the status as it was sent.
    errors: f64,
    implied_errors: f64,
    graphql_errors: f64,
    duration_sum: f64,
    duration_min: u64,
    duration_max: u64,
    /// Buckets of an exponential histogram with their weights (docs/adr/0004). At first, each span has an entry.
    buckets: Vec<(i16, f64)>,
    /// The same for the spans that have failed in any way.
    failed_buckets: Vec<(i16, f64)>,
    first_seen: i64,
    last_seen: i64,
    /// Status codes with their weights. At first, each span with such a code has an entry.
    client_errors: Vec<(u16, f64)>,
}

/// Returns the duration of a span, but at most 30 days, so that one wrong clock does not outweigh all other spans.
pub fn limited_duration(span: &Span) -> u64 {
    span.duration().min(30 * DAY as u64)
}

impl Row {
    fn add(&mut self, span: &Span, sign: i64) {
        let (header, duration, weight) = (&span.header, limited_duration(span), sign as f64 * span.adjusted_count);
        let has_error_status = span.content.status == Status::Error || span.entry.has_nested_error_status;
        let has_failed = span.is_error() || span.has_mark(marks::NESTED_FAILURE);
        self.spans += sign;
        self.truncated += sign * i64::from(span.has_mark(marks::TRUNCATED));
        self.declared += sign * i64::from(header.role == Some(Role::Request));
        self.requests += weight;
        self.errors += if has_error_status { weight } else { 0.0 };
        self.implied_errors += if has_failed && !has_error_status { weight } else { 0.0 };
        self.graphql_errors += if !has_failed && span.has_mark(marks::REQUEST_FAILURE) { weight } else { 0.0 };
        self.duration_sum += duration as f64 * weight;
        self.duration_min = self.duration_min.min(duration);
        self.duration_max = self.duration_max.max(duration);
        self.buckets.push((bucket(duration), weight));
        if has_error_status || has_failed || span.has_mark(marks::REQUEST_FAILURE) {
            self.failed_buckets.push((bucket(duration), weight));
        }
        self.first_seen = self.first_seen.min(header.ts);
        self.last_seen = self.last_seen.max(header.ts);
        if span.outcome.client_error != 0 {
            self.client_errors.push((span.outcome.client_error, weight));
        }
    }
}

impl<'a> Key<'a> {
    fn of(span: &Span<'a>) -> Self {
        let (header, names) = (&span.header, span.names);
        let unless_empty = |text: Cow<'a, [u8]>| (!text.is_empty()).then_some(text);
        Self {
            tenant: header.tenant(),
            hour: header.ts / HOUR,
            service: header.service(),
            operation: names.operation.apply(header.name.into()),
            kind: header.kind,
            is_entry: (header.is_receiver() || header.is_root()) && !span.has_mark(marks::NESTED_SERVER),
            minute: start_of_minute(header.ts),
            environment: unless_empty(names.environment.apply(Cow::Borrowed(&header.scope.resource.environment))),
            class: span.class,
            request: unless_empty(names.request.apply(span.request.clone())),
            workload: unless_empty(header.workload.into()),
            entry_type: span.entry.entry_type,
        }
    }
}

impl<'a> Red<'a> {
    /// Counts a new span, and notes in it under which names.
    pub fn add(&mut self, span: &mut Span<'a>, budgets: &mut Budgets) {
        if let Some(row) = self.0.get_mut(&Key::of(span)) {
            return row.add(span, 1);
        }
        span.names = Names {
            operation: budgets.name(&span.header, span.header.name),
            request: budgets.name(&span.header, &span.request),
            environment: budgets.environment(&span.header),
        };
        self.row_of(span).add(span, 1);
    }

    /// Takes back the count of a span with the sign -1, or counts it anew with 1.
    pub fn correct(&mut self, span: &Span<'a>, sign: i64) {
        let row = self.row_of(span);
        row.add(span, sign);
        row.corrections += 1;
    }

    fn row_of(&mut self, span: &Span<'a>) -> &mut Row {
        self.0.entry(Key::of(span)).or_insert(Row { duration_min: u64::MAX, first_seen: i64::MAX, ..Row::default() })
    }

    pub fn into_block(mut self) -> Block {
        for row in self.0.values_mut() {
            merge_entries(&mut row.buckets);
            merge_entries(&mut row.failed_buckets);
            merge_entries(&mut row.client_errors);
        }
        let (keys, rows) = sorted(&self.0);
        let (keys, rows) = (|| keys.iter(), || rows.iter());
        let buckets = || rows().flat_map(|row| &row.buckets);
        let failed_buckets = || rows().flat_map(|row| &row.failed_buckets);
        let client_errors = || rows().flat_map(|row| &row.client_errors);

        let mut block = Block::new("red_1m", self.0.len());
        block.column("tenant", TEXT).dictionary(keys().map(|key| key.tenant));
        block.column("minute", SECONDS).fixed(keys().map(|key| key.minute));
        block.column("service", TEXT).dictionary(keys().map(|key| key.service));
        block.column("operation", TEXT).dictionary(keys().map(|key| &key.operation));
        block.column("kind", KIND_TYPE).fixed(keys().map(|key| key.kind as u8));
        block.column("entry", "Bool").fixed(keys().map(|key| key.is_entry));
        block.column("spans", "UInt64").fixed(rows().map(|row| row.spans));
        block.column("truncated", "UInt64").fixed(rows().map(|row| row.truncated));
        block.column("requests", "Float64").fixed(rows().map(|row| row.requests));
        block.column("errors", "Float64").fixed(rows().map(|row| row.errors));
        block.column("duration_sum", "Float64").fixed(rows().map(|row| row.duration_sum));
        block.column("duration_min", "UInt64").fixed(rows().map(|row| row.duration_min));
        block.column("duration_max", "UInt64").fixed(rows().map(|row| row.duration_max));
        block
            .column("buckets", "Map(Int16, Float64)")
            .offsets(rows().map(|row| row.buckets.len()))
            .fixed(buckets().map(|bucket| bucket.0))
            .fixed(buckets().map(|bucket| bucket.1));
        block.column("first_seen", MILLISECONDS).fixed(rows().map(|row| row.first_seen / MILLISECOND));
        block.column("last_seen", MILLISECONDS).fixed(rows().map(|row| row.last_seen / MILLISECOND));
        block
            .column("client_errors", "Map(UInt16, Float64)")
            .offsets(rows().map(|row| row.client_errors.len()))
            .fixed(client_errors().map(|entry| entry.0))
            .fixed(client_errors().map(|entry| entry.1));
        block.column("environment", TEXT).dictionary(keys().map(|key| key.environment.as_deref().unwrap_or_default()));
        block.column("class", CLASS_TYPE).fixed(keys().map(|key| key.class as u8));
        block.column("request", TEXT).dictionary(keys().map(|key| key.request.as_deref().unwrap_or_default()));
        block.column("workload", TEXT).dictionary(keys().map(|key| key.workload.as_deref().unwrap_or_default()));
        block.column("graphql_errors", "Float64").fixed(rows().map(|row| row.graphql_errors));
        block.column("entry_type", ENTRY_TYPE).fixed(keys().map(|key| key.entry_type as u8));
        block.column("implied_errors", "Float64").fixed(rows().map(|row| row.implied_errors));
        block.column("declared", "UInt64").fixed(rows().map(|row| row.declared));
        block
            .column("failed_buckets", "Map(Int16, Float64)")
            .offsets(rows().map(|row| row.failed_buckets.len()))
            .fixed(failed_buckets().map(|bucket| bucket.0))
            .fixed(failed_buckets().map(|bucket| bucket.1));
        block.column("corrections", "UInt64").fixed(rows().map(|row| row.corrections));
        block
    }
}

fn bucket(duration: u64) -> i16 {
    if duration == 0 { i16::MIN } else { ((duration as f64).log2() * BUCKETS_PER_OCTAVE).ceil() as i16 - 1 }
}

/// Sorts the entries of a map, and adds up the weights of those with equal keys.
fn merge_entries<K: Copy + Ord>(entries: &mut Vec<(K, f64)>) {
    entries.sort_unstable_by_key(|entry| entry.0);
    entries.dedup_by(|next, previous| {
        let is_equal = next.0 == previous.0;
        if is_equal {
            previous.1 += next.1;
        }
        is_equal
    });
}
