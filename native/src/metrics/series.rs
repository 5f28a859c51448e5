//! The tables that summarize points: `metric_series` and `metric_arrivals`.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::metric::{KIND_TYPE, Metric, TEMPORALITY_TYPE};
use super::point::{Row, Values, to_milliseconds};
use crate::attributes::Attributes;
use crate::block::{Block, MILLISECONDS, SECONDS, TEXT};
use crate::error::Result;
use crate::frames::{HOUR, MILLISECOND, SECOND, is_plausible};
use crate::wire::{Reader, Wire};

/// A series, as the first request of a segment that has it describes it.
struct Series<'a> {
    id: u64,
    metric: &'a Metric<'a>,
    attributes: Attributes<'a>,
    /// Unix nanoseconds.
    first_point: u64,
    last_point: u64,
    /// The least and the greatest start time, in unix nanoseconds.
    starts: (u64, u64),
}

/// The series of the points that were read, and the hours in which they have points.
#[derive(Default)]
pub struct SeriesIndex<'a> {
    series: Vec<Series<'a>>,
    /// The ends of hours by tenant.
    hours: BTreeMap<&'a [u8], BTreeSet<u32>>,
}

impl<'a> SeriesIndex<'a> {
    /// Returns the points of metrics with the same tenant, name and kind, in the order of their table.
    pub fn read_points<V: Values<'a>>(&mut self, metrics: &[&'a Metric<'a>]) -> Result<Vec<Row<'a, V>>> {
        let mut rows = Vec::with_capacity(metrics.iter().map(|metric| metric.points.len()).sum());
        let (first_series, mut places) = (self.series.len(), HashMap::default());
        for metric in metrics {
            self.read_metric(metric, &mut rows, &mut places)?;
        }
        rows.sort_by_cached_key(|row| (row.point.time / HOUR as u64, row.series, row.point.time));
        self.series[first_series..].sort_unstable_by_key(|series| series.id);
        Ok(rows)
    }

    fn read_metric<V: Values<'a>>(
        &mut self,
        metric: &'a Metric<'a>,
        rows: &mut Vec<Row<'a, V>>,
        places: &mut HashMap<u64, usize>,
    ) -> Result<()> {
        let hours = self.hours.entry(metric.tenant()).or_default();
        for message in &metric.points {
            let row = Row::<V>::read(metric, message)?;
            if is_plausible(row.point.time, metric.received_at()) {
                hours.insert(end_of_hour(row.point.time));
            }
            let start = if metric.is_cumulative() { row.point.start } else { 0 };
            let place = *places.entry(row.series).or_insert(self.series.len());
            if place == self.series.len() {
                let attributes = read_attributes(message, V::ATTRIBUTES_FIELD)?;
                let (first_point, starts) = (row.point.time, (start, start));
                self.series.push(Series { id: row.series, metric, attributes, first_point, last_point: 0, starts });
            }
            let series = &mut self.series[place];
            series.first_point = series.first_point.min(row.point.time);
            series.last_point = series.last_point.max(row.point.time);
            series.starts = (series.starts.0.min(start), series.starts.1.max(start));
            rows.push(row);
        }
        Ok(())
    }

    pub fn series_block(&self, has_series: impl Fn(u64) -> bool) -> Block {
        let selected = Vec::from_iter(self.series.iter().filter(|series| has_series(series.id)));
        let rows = || selected.iter();
        let metrics = || rows().map(|series| series.metric);
        let attributes = || rows().flat_map(|series| series.attributes.stored());

        let mut block = Block::new("metric_series", selected.len());
        block.column("tenant", TEXT).dictionary(metrics().map(Metric::tenant));
        block.column("metric", TEXT).dictionary(metrics().map(|metric| metric.name));
        block.column("series", "UInt64").fixed(rows().map(|series| series.id));
        block.column("type", KIND_TYPE).fixed(metrics().map(|metric| metric.kind as u8));
        block.column("unit", "String").strings(metrics().map(|metric| metric.unit));
        block.column("description", "String").strings(metrics().map(|metric| metric.description));
        block.column("temporality", TEMPORALITY_TYPE).fixed(metrics().map(|metric| metric.temporality));
        block.column("monotonic", "Bool").fixed(metrics().map(|metric| metric.is_monotonic));
        block.column("service", "String").strings(metrics().map(|metric| metric.resource.service));
        block.column("resource_id", "UInt64").fixed(metrics().map(|metric| metric.resource.id));
        block.column("scope_name", "String").strings(metrics().map(|metric| metric.scope_name));
        block
            .column("attributes", "Map(String, String)")
            .offsets(rows().map(|series| series.attributes.stored().len()))
            .strings(attributes().map(|attribute| attribute.key))
            .strings(attributes().map(|attribute| attribute.value.text()));
        block.column("attribute_types", "String").strings(rows().map(|series| type_letters(&series.attributes)));
        block.column("first_seen", MILLISECONDS).fixed(rows().map(|series| first_seen(series)));
        block.column("last_seen", MILLISECONDS).fixed(metrics().map(|metric| metric.received_at() / MILLISECOND));
        block.column("last_point", MILLISECONDS).fixed(rows().map(|series| to_milliseconds(series.last_point)));
        block.column("first_start", MILLISECONDS).fixed(rows().map(|series| to_milliseconds(series.starts.0)));
        block.column("last_start", MILLISECONDS).fixed(rows().map(|series| to_milliseconds(series.starts.1)));
        block
    }

    /// The column `arrived` is left to the clock of the database, with which rollups compare it.
    pub fn arrivals_block(&self) -> Block {
        let rows = || self.hours.iter().flat_map(|(&tenant, hours)| hours.iter().map(move |&hour| (tenant, hour)));
        let mut block = Block::new("metric_arrivals", rows().count());
        block.column("tenant", TEXT).dictionary(rows().map(|(tenant, _)| tenant));
        block.column("until", SECONDS).fixed(rows().map(|(_, hour)| hour));
        block
    }
}

fn read_attributes(point: &[u8], attributes_field: u32) -> Result<Attributes<'_>> {
    let mut attributes = Attributes::default();
    let mut reader = Reader::new(point);
    while let Some(field) = reader.field()? {
        match field {
            (number, Wire::Bytes(attribute)) if number == attributes_field => attributes.push(attribute)?,
            _ => {}
        }
    }
    Ok(attributes)
}

fn type_letters(attributes: &Attributes) -> Vec<u8> {
    attributes.stored().iter().map(|attribute| attribute.value.type_letter()).collect()
}

/// Returns the time of a series' first point in unix milliseconds, or its arrival if that is earlier or the only
/// plausible one.
fn first_seen(series: &Series) -> i64 {
    let (earliest, received_at) = (series.first_point, series.metric.received_at());
    let arrival = received_at / MILLISECOND;
    if is_plausible(earliest, received_at) { to_milliseconds(earliest).min(arrival) } else { arrival }
}

/// Returns unix seconds. As the windows of PromQL do, an hour includes the millisecond at its end.
fn end_of_hour(time: u64) -> u32 {
    let hours = (time / MILLISECOND as u64).div_ceil((HOUR / MILLISECOND) as u64);
    (hours * (HOUR / SECOND) as u64) as u32
}
