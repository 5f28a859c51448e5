//! Conversion of a WAL segment with traces to blocks.
//!
//! The first pass only reads what is needed to sort the spans. The second pass decodes a few spans at a time, and adds
//! them to all tables while they are in the processor's cache.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::hint::black_box;

use super::arrivals::Arrivals;
use super::budget::Budgets;
use super::copies::remove_copies;
use super::decoding::{read_content, read_headers};
use super::long_spans::LongSpans;
use super::overrides::Overrides;
use super::red::Red;
use super::relations::Relations;
use super::span::{Header, RejectedSpan, Span};
use super::span_tables::{add_spans, rejects_block};
use super::trace_index::TraceIndex;
use crate::attribute_keys::AttributeKeys;
use crate::attributes::{Attribute, Attributes, stored};
use crate::block::Block;
use crate::error::Result;
use crate::frames::{Frame, SECOND, read_frames};
use crate::hash::shard_of;
use crate::repetition::require_few_repetitions;
use crate::resources::{Resource, read_resources, resources_block};
use crate::scopes::{read_scopes, repeated_bytes};

/// The interval in the sorting key of `spans_v2`.
const SORTING_INTERVAL: i64 = 10 * SECOND;
const SPANS_AT_A_TIME: usize = 128;
const CACHE_LINE: usize = 64;

/// The spans of a segment after the first pass.
pub struct Spans<'a> {
    pub resources: &'a [Resource<'a>],
    pub headers: &'a [Header<'a>],
    rejected: &'a [RejectedSpan<'a>],
    relations: Relations<'a>,
    arrived: i64,
}

impl<'a> Spans<'a> {
    /// Decodes a span, and gives it its roles. list: for its attributes; it is empty, but may have memory already.
    #[inline(always)]
    pub fn describe(&self, header: Header<'a>, list: Attributes<'a>) -> Result<Span<'a>> {
        Ok(self.relations.describe(header, read_content(header.message, list)?))
    }
}

/// Runs the first pass, and then a function.
pub fn with_spans<T>(segment: &[u8], overrides: &Overrides, visit: impl FnOnce(&Spans) -> Result<T>) -> Result<T> {
    let frames = read_frames(segment)?;
    let resources = read_resources(&frames)?;
    let scopes = read_scopes(&resources)?;
    require_few_repetitions(repeated_bytes(&scopes), &frames)?;
    let (mut headers, rejected) = read_headers(&scopes, overrides)?;
    remove_copies(&mut headers)?;
    sort(&mut headers, &frames);
    let relations = Relations::find(&headers, overrides)?;
    let arrived = frames.first().map_or(0, |frame| frame.received_at);
    visit(&Spans { resources: &resources, headers: &headers, rejected: &rejected, relations, arrived })
}

/// Returns the blocks for each shard, in the order in which they must be inserted.
pub fn convert(segment: &[u8], shards: u32, budgets: &mut Budgets, overrides: &Overrides) -> Result<Vec<Vec<Block>>> {
    with_spans(segment, overrides, |spans| {
        budgets.forget_unused(spans.arrived);
        // Rejected spans may have no trace id, so they belong to the first shard.
        let mut rejected = spans.rejected;
        let parts = split_by_shard(spans.headers, shards).into_iter();
        parts.map(|headers| create_blocks(spans, &headers, std::mem::take(&mut rejected), budgets)).collect()
    })
}

/// Spans come first, so a segment without stored spans has no stored rows at all. `arrivals` and `resources` come last,
/// because they tell rollups and queries that the other rows are there.
fn create_blocks<'a>(
    segment: &Spans<'a>,
    headers: &[Header<'a>],
    rejected: &[RejectedSpan],
    budgets: &mut Budgets,
) -> Result<Vec<Block>> {
    let (mut block, mut archive) = (Block::new("spans_v2", 0), Block::new("important_spans", 0));
    let (mut index, mut red, mut keys, mut arrivals): (TraceIndex, Red, AttributeKeys, Arrivals) = Default::default();
    let mut long_spans = LongSpans::default();
    let mut spans = Vec::<Span>::with_capacity(SPANS_AT_A_TIME);
    let mut unused_lists = Vec::with_capacity(SPANS_AT_A_TIME);
    for headers in headers.chunks(SPANS_AT_A_TIME) {
        unused_lists.extend(spans.drain(..).map(|span| span.content.attributes.cleared()));
        load_into_cache(headers);
        for &header in headers {
            let mut span = segment.describe(header, unused_lists.pop().unwrap_or_default())?;
            index.add(&span, 1);
            if header.is_archived {
                add_spans(&mut archive, &[span], segment.arrived);
                continue;
            }
            red.add(&mut span, budgets);
            add_keys(&mut keys, &span);
            long_spans.add(&span);
            arrivals.add(&span, segment.arrived, 1);
            spans.push(span);
        }
        add_spans(&mut block, &spans, segment.arrived);
    }
    Ok(vec![
        block,
        archive,
        index.into_block(),
        red.into_block(),
        keys.into_block(),
        long_spans.into_block(),
        rejects_block(rejected),
        arrivals.into_block(),
        senders_block(segment),
    ])
}

/// Returns the block of `resources`. The version of one that has only archived spans is no release.
fn senders_block<'a>(segment: &Spans<'a>) -> Block {
    let mut block = resources_block("resources", segment.resources);
    if segment.headers.iter().any(|header| header.is_archived) {
        let key = |resource: &Resource<'a>| (resource.frame.tenant, resource.id);
        let mut lacks_spans = BTreeMap::from_iter(segment.resources.iter().map(|resource| (key(resource), true)));
        let counted_spans = segment.headers.iter().filter(|header| !header.is_archived);
        lacks_spans.extend(counted_spans.map(|header| (key(header.scope.resource), false)));
        block.column("only_metrics", "UInt8").fixed(lacks_spans.into_values());
    }
    block
}

/// Adds all keys of events, links and scopes, and the keys of the span that have nested values.
fn add_keys<'a>(keys: &mut AttributeKeys<'a>, span: &Span<'a>) {
    let Span { header, content, .. } = span;
    let mut add =
        |scope, item: &Attribute<'a>| keys.add(header.tenant(), scope, item.key, item.value.is_nested(), header.ts);
    content.attributes.stored().iter().filter(|item| item.value.is_nested()).for_each(|item| add("span", item));
    header.scope.attributes.stored().iter().for_each(|item| add("instrumentation", item));
    stored(&content.events).iter().flat_map(|event| event.attributes.stored()).for_each(|item| add("event", item));
    stored(&content.links).iter().flat_map(|link| link.attributes.stored()).for_each(|item| add("link", item));
}

/// Reads a byte of each cache line. The processor overlaps these loads, but not those of decoding, which each depend
/// on the previous one.
fn load_into_cache(headers: &[Header]) {
    for header in headers {
        black_box(header.message.iter().step_by(CACHE_LINE).take(16).fold(0, |sum, byte| sum ^ byte));
    }
}

fn split_by_shard<'a>(headers: &'a [Header<'a>], shards: u32) -> Vec<Cow<'a, [Header<'a>]>> {
    if shards == 1 {
        return vec![headers.into()];
    }
    let mut parts = vec![Vec::new(); shards as usize];
    headers.iter().for_each(|&header| parts[shard_of(&header.trace_id, shards) as usize].push(header));
    parts.into_iter().map(Cow::from).collect()
}

/// Sorts spans like `spans_v2`, so that ClickHouse does not have to. Starts compress better in ascending order.
///
/// The id of the span decides last, so that no rule can depend on the order in which spans were sent.
pub fn sort(headers: &mut [Header], frames: &[Frame]) {
    let tenants = Vec::from_iter(BTreeSet::from_iter(frames.iter().map(|frame| frame.tenant)));
    headers.sort_by_cached_key(|header| {
        // Each tenant is in the list, so the first needs no comparison.
        let tenant = tenants[1..].partition_point(|&tenant| tenant <= header.tenant()) as u32;
        let trace_id = u128::from_be_bytes(header.trace_id);
        let (interval, span_id) = ((header.ts / SORTING_INTERVAL) as i32, u64::from_be_bytes(header.span_id));
        (tenant, interval, (trace_id >> 64) as u64, trace_id as u64, header.ts, span_id)
    });
    headers.iter_mut().enumerate().for_each(|(index, header)| header.index = index);
}
