//! Metrics: validation of requests, and conversion of WAL segments to rows.

mod check;
mod histograms;
mod limits;
mod metric;
mod numbers;
mod packed;
mod point;
mod series;
mod summaries;

pub use check::check;
use histograms::{ExponentialHistogram, Histogram};
pub use limits::{FullMetric, RefusedPoints, SeriesLimits};
use metric::{Kind, read_metrics, repeated_bytes};
use numbers::Number;
use point::{Row, Values, add_points};
use series::SeriesIndex;
use summaries::Summary;

use crate::block::{Block, group_by};
use crate::error::Result;
use crate::frames::read_frames;
use crate::hash::jump_hash;
use crate::repetition::require_few_repetitions;
use crate::resources::{read_resources, resources_block};

/// Returns the blocks for each shard, in the order in which they must be inserted.
///
/// Queries find points through their series, so these follow the points and resources. `metric_arrivals` comes last,
/// because it tells rollups and caches that the other rows are there.
pub fn convert(segment: &[u8], shards: u32) -> Result<Vec<Vec<Block>>> {
    let frames = read_frames(segment)?;
    let resources = read_resources(&frames)?;
    let metrics = read_metrics(&resources)?;
    require_few_repetitions(repeated_bytes(&metrics)?, &frames)?;
    let mut index = SeriesIndex::default();
    let [mut numbers, mut histograms, mut exponential_histograms, mut summaries] =
        [Number::TABLE, Histogram::TABLE, ExponentialHistogram::TABLE, Summary::TABLE]
            .map(|table| Vec::from_iter((0..shards).map(|_| Block::new(table, 0))));
    // The rows of one metric at a time stay in the processor's cache while their columns are written.
    for ((_, _, kind), group) in group_by(&metrics, |metric| (metric.tenant(), metric.name, metric.kind)) {
        match kind {
            Kind::Gauge | Kind::Sum => add_to_shards(&mut numbers, index.read_points::<Number>(&group)?),
            Kind::Histogram => add_to_shards(&mut histograms, index.read_points::<Histogram>(&group)?),
            Kind::ExponentialHistogram => {
                add_to_shards(&mut exponential_histograms, index.read_points::<ExponentialHistogram>(&group)?)
            }
            Kind::Summary => add_to_shards(&mut summaries, index.read_points::<Summary>(&group)?),
        }
    }
    let mut tables = [numbers, histograms, exponential_histograms, summaries].map(Vec::into_iter);
    let blocks_of = |shard| {
        let mut blocks = Vec::from_iter(tables.iter_mut().filter_map(Iterator::next));
        let mut senders = resources_block("resources", &resources);
        let only_metrics = vec![true; senders.rows];
        senders.column("only_metrics", "UInt8").fixed(only_metrics);
        blocks.push(senders);
        blocks.push(index.series_block(|series| jump_hash(series, shards) == shard));
        blocks.push(index.arrivals_block());
        blocks
    };
    Ok((0..shards).map(blocks_of).collect())
}

/// Adds each point to the block of its series' shard. The points keep their order.
fn add_to_shards<'a, V: Values<'a>>(blocks: &mut [Block], rows: Vec<Row<'a, V>>) {
    if let [block] = blocks {
        return add_points(block, &rows);
    }
    let mut parts = Vec::from_iter(blocks.iter().map(|_| Vec::new()));
    for row in rows {
        parts[jump_hash(row.series, blocks.len() as u32) as usize].push(row);
    }
    blocks.iter_mut().zip(parts).for_each(|(block, rows)| add_points(block, &rows));
}
