//! Traces: validation of requests, and conversion of log segments to the rows that the materialized views create.

mod calls;
mod check;
mod decoding;
mod messaging;
mod peers;
mod sampling;
mod span;
mod span_tables;
mod summary_tables;

pub use check::check;
use span::{Scope, Span};

use crate::block::Block;
use crate::error::{Error, Result};
use crate::frames::{SECOND, read_frames};
use crate::hash::shard_of;
use crate::resources::{read_resources, resources_block};

/// The limit for values that a request has once, but that are stored for each of its spans.
const MAX_REPEATED_BYTES: usize = 256 << 20;
/// The interval in the sorting key of `spans_v2`.
const SORTING_INTERVAL: i64 = 10 * SECOND;

/// Returns the blocks for each shard, in the order in which they must be inserted.
///
/// Spans come first, so a segment without stored spans has no stored rows at all. `arrivals` and `resources` come last,
/// because they tell rollups and queries that the other rows are there.
pub fn convert(segment: &[u8], shards: u32) -> Result<Vec<Vec<Block>>> {
    let frames = read_frames(segment)?;
    let resources = read_resources(&frames)?;
    let scopes = decoding::read_scopes(&resources)?;
    if scopes.iter().map(repeated_bytes).fold(0, usize::saturating_add) > MAX_REPEATED_BYTES {
        return Err(Error::TooLarge);
    }
    let (mut spans, mut rejected_spans) = decoding::read_spans(&scopes)?;
    calls::assign_calls(&mut spans);
    let shard = |span: &Span| if shards > 1 { shard_of(&span.trace_id, shards) } else { 0 };
    spans.sort_by_cached_key(|span| {
        (shard(span), span.tenant(), span.ts / SORTING_INTERVAL, u128::from_be_bytes(span.trace_id), span.ts)
    });

    let arrived = frames.first().map_or(0, |frame| frame.received_at);
    let mut remaining_spans = spans.as_slice();
    let blocks = (0..shards).map(|number| {
        let spans;
        (spans, remaining_spans) =
            remaining_spans.split_at(remaining_spans.partition_point(|span| shard(span) == number));
        vec![
            span_tables::spans_block(spans, arrived, segment.len() / shards as usize),
            summary_tables::trace_index_block(spans),
            summary_tables::red_block(spans),
            summary_tables::attribute_keys_block(spans),
            // Without a valid trace id, these belong to the first shard.
            span_tables::rejects_block(&std::mem::take(&mut rejected_spans)),
            summary_tables::arrivals_block(spans, arrived),
            resources_block(&resources),
        ]
    });
    Ok(blocks.collect())
}

/// Estimates the bytes that are repeated for the spans of a scope: its attributes, and the service in `trace_index`.
fn repeated_bytes(scope: &Scope) -> usize {
    const ATTRIBUTE_OVERHEAD: usize = 16;
    let attributes =
        scope.attributes.stored().iter().map(|attribute| attribute.value.text().len() + ATTRIBUTE_OVERHEAD);
    (attributes.sum::<usize>() + 2 * scope.resource.service.len()).saturating_mul(scope.spans.len())
}
