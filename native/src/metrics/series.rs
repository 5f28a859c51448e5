//! The tables that summarize points: `metric_series`, `metric_refused` and `metric_arrivals`.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::limits::SeriesLimits;
use super::metric::{KIND_TYPE, Metric, TEMPORALITY_TYPE};
use super::point::{Row, Values, to_milliseconds};
use crate::attributes::{Attributes, MAX_VALUE_BYTES, Value};
use crate::block::{Block, MAX_REPEATED_BYTES, MILLISECONDS, SECONDS, TEXT};
use crate::error::{Error, Result};
use crate::frames::{HOUR, MILLISECOND, SECOND, is_plausible};
use crate::wire::{Reader, Wire};

/// The tag and length of an array or a map count as part of its size.
const MAX_NESTED_BYTES: usize = MAX_VALUE_BYTES - 4;

/// A series, as the first request of a segment that has it describes it.
struct Series<'a> {
    id: u64,
    metric: &'a Metric<'a>,
    attributes: Attributes<'a>,
    /// Unix milliseconds.
    first_seen: i64,
    /// Unix nanoseconds.
    last_point: u64,
}

/// The series of the points that were read, and the hours in which they have points.
pub struct SeriesIndex<'a> {
    limits: &'a SeriesLimits<'a>,
    series: Vec<Series<'a>>,
    /// Numbers of points by tenant, metric and the start of the hour of their arrival.
    refused_points: BTreeMap<(&'a [u8], &'a [u8], u32), u64>,
    /// The ends of hours by tenant.
    hours: BTreeMap<&'a [u8], BTreeSet<u32>>,
}

impl<'a> SeriesIndex<'a> {
    pub fn new(limits: &'a SeriesLimits<'a>) -> Self {
        Self { limits, series: Vec::new(), refused_points: BTreeMap::new(), hours: BTreeMap::new() }
    }

    /// Returns the accepted points of metrics with the same tenant, name and kind, in the order of their table.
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
        let allowed_series = self.limits.allowed_series(metric.tenant(), metric.name, metric.resource);
        let hours = self.hours.entry(metric.tenant()).or_default();
        let (first_series, mut earliest, mut refused_points) = (self.series.len(), u64::MAX, 0);
        for message in &metric.points {
            let row = Row::<V>::read(metric, message)?;
            earliest = earliest.min(row.point.time);
            if is_plausible(row.point.time, metric.received_at()) {
                hours.insert(end_of_hour(row.point.time));
            }
            if allowed_series.is_some_and(|allowed_series| !allowed_series.contains(&row.series)) {
                refused_points += 1;
                continue;
            }
            let place = *places.entry(row.series).or_insert(self.series.len());
            if place == self.series.len() {
                let attributes = read_attributes(message, V::ATTRIBUTES_FIELD)?;
                self.series.push(Series { id: row.series, metric, attributes, first_seen: 0, last_point: 0 });
            }
            self.series[place].last_point = self.series[place].last_point.max(row.point.time);
            rows.push(row);
        }
        for series in &mut self.series[first_series..] {
            series.first_seen = first_seen(earliest, metric.received_at());
        }
        if refused_points > 0 {
            let hour = (metric.received_at() / HOUR * (HOUR / SECOND)) as u32;
            *self.refused_points.entry((metric.tenant(), metric.name, hour)).or_default() += refused_points;
        }
        Ok(())
    }

    pub fn series_block(&self, has_series: impl Fn(u64) -> bool) -> Result<Block> {
        let sizes = self.series.iter().map(|series| repeated_bytes(series.metric));
        if sizes.fold(0, usize::saturating_add) > MAX_REPEATED_BYTES {
            return Err(Error::TooLarge);
        }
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
        block.column("first_seen", MILLISECONDS).fixed(rows().map(|series| series.first_seen));
        block.column("last_seen", MILLISECONDS).fixed(metrics().map(|metric| metric.received_at() / MILLISECOND));
        block.column("last_point", MILLISECONDS).fixed(rows().map(|series| to_milliseconds(series.last_point)));
        Ok(block)
    }

    pub fn refused_block(&self) -> Block {
        let keys = || self.refused_points.keys();
        let mut block = Block::new("metric_refused", self.refused_points.len());
        block.column("tenant", TEXT).dictionary(keys().map(|&(tenant, _, _)| tenant));
        block.column("metric", TEXT).dictionary(keys().map(|&(_, metric, _)| metric));
        block.column("hour", SECONDS).fixed(keys().map(|&(_, _, hour)| hour));
        block.column("inserter", "String").strings(keys().map(|_| self.limits.inserter));
        block.column("points", "UInt64").fixed(self.refused_points.values().copied());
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
    for attribute in &mut attributes.all {
        match &mut attribute.value {
            Value::Array(bytes) | Value::Map(bytes) if bytes.len() > MAX_NESTED_BYTES => *bytes = b"",
            _ => {}
        }
    }
    Ok(attributes)
}

fn type_letters(attributes: &Attributes) -> Vec<u8> {
    attributes.stored().iter().map(|attribute| attribute.value.type_letter()).collect()
}

/// Returns the time of a metric's first point in unix milliseconds, or its arrival if that is earlier or the only
/// plausible one.
fn first_seen(earliest: u64, received_at: i64) -> i64 {
    let arrival = received_at / MILLISECOND;
    if is_plausible(earliest, received_at) { to_milliseconds(earliest).min(arrival) } else { arrival }
}

/// Returns unix seconds. As the windows of PromQL do, an hour includes the millisecond at its end.
fn end_of_hour(time: u64) -> u32 {
    let hours = (time / MILLISECOND as u64).div_ceil((HOUR / MILLISECOND) as u64);
    (hours * (HOUR / SECOND) as u64) as u32
}

/// Returns the size of the strings that a request has once for a metric, but that are stored for each of its series.
fn repeated_bytes(metric: &Metric) -> usize {
    metric.unit.len() + metric.description.len() + metric.resource.service.len() + metric.scope_name.len()
}
