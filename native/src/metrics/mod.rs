//! Metrics: validation of requests, and conversion of log segments to the rows that the materialized views create.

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
pub use limits::SeriesLimits;
use metric::{Kind, Metric, read_metrics};
use numbers::Number;
use point::{Values, add_points};
use series::SeriesIndex;
use summaries::Summary;

use crate::block::{Block, MAX_REPEATED_BYTES, group_by};
use crate::error::{Error, Result};
use crate::frames::read_frames;
use crate::resources::{read_resources, resources_block};

/// OpenTelemetry allows no longer names. They are stored, but take time for each of their points.
const USUAL_NAME_BYTES: usize = 255;

/// Returns the blocks in the order in which they must be inserted.
///
/// Queries find points through their series, so these follow the points and resources. `metric_arrivals` comes last,
/// because it tells rollups and caches that the other rows are there.
pub fn convert(segment: &[u8], limits: &SeriesLimits) -> Result<Vec<Block>> {
    let frames = read_frames(segment)?;
    let resources = read_resources(&frames)?;
    let metrics = read_metrics(&resources)?;
    let name_bytes =
        |metric: &Metric| metric.name.len().saturating_sub(USUAL_NAME_BYTES).saturating_mul(metric.points.len());
    if metrics.iter().map(name_bytes).fold(0, usize::saturating_add) > MAX_REPEATED_BYTES {
        return Err(Error::TooLarge);
    }
    let mut index = SeriesIndex::new(limits);
    let [mut numbers, mut histograms, mut exponential_histograms, mut summaries] =
        [Number::TABLE, Histogram::TABLE, ExponentialHistogram::TABLE, Summary::TABLE]
            .map(|table| Block::new(table, 0));
    // The rows of one metric at a time stay in the processor's cache while their columns are written.
    for ((_, _, kind), group) in group_by(&metrics, |metric| (metric.tenant(), metric.name, metric.kind)) {
        match kind {
            Kind::Gauge | Kind::Sum => add_points(&mut numbers, &index.read_points::<Number>(&group)?),
            Kind::Histogram => add_points(&mut histograms, &index.read_points::<Histogram>(&group)?),
            Kind::ExponentialHistogram => {
                add_points(&mut exponential_histograms, &index.read_points::<ExponentialHistogram>(&group)?)
            }
            Kind::Summary => add_points(&mut summaries, &index.read_points::<Summary>(&group)?),
        }
    }
    Ok(vec![
        numbers,
        histograms,
        exponential_histograms,
        summaries,
        resources_block(&resources),
        index.series_block()?,
        index.refused_block(),
        index.arrivals_block(),
    ])
}
