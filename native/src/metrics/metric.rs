//! Decoding of the metrics in OTLP requests. Their points stay serialized.

use foldhash::HashSet;

use super::histograms::{ExponentialHistogram, Histogram};
use super::numbers::Number;
use super::point::Row;
use super::summaries::Summary;
use crate::error::Result;
use crate::hash::SipHash;
use crate::resources::Resource;
use crate::wire::{Reader, Wire};

pub const KIND_TYPE: &str =
    "Enum8('gauge' = 1, 'sum' = 2, 'histogram' = 3, 'exponential_histogram' = 4, 'summary' = 5)";
pub const TEMPORALITY_TYPE: &str = "Enum8('unspecified' = 0, 'delta' = 1, 'cumulative' = 2)";
/// OpenTelemetry allows no longer names. Up to this size, no text of a metric counts as repeated.
const USUAL_BYTES: usize = 255;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Gauge = 1,
    Sum,
    Histogram,
    ExponentialHistogram,
    Summary,
}

impl Kind {
    /// Returns the kind of the points in a field of the message `Metric`.
    pub fn of_field(number: u32) -> Option<Self> {
        match number {
            5 => Some(Self::Gauge),
            7 => Some(Self::Sum),
            9 => Some(Self::Histogram),
            10 => Some(Self::ExponentialHistogram),
            11 => Some(Self::Summary),
            _ => None,
        }
    }
}

/// A `Metric` message that has points.
pub struct Metric<'a> {
    pub resource: &'a Resource<'a>,
    pub scope_name: &'a [u8],
    pub name: &'a [u8],
    pub description: &'a [u8],
    pub unit: &'a [u8],
    pub kind: Kind,
    pub temporality: u8,
    pub is_monotonic: bool,
    pub points: Vec<&'a [u8]>,
    /// The hash of everything that identifies a series, except the attributes of its points.
    identity: SipHash,
}

impl<'a> Metric<'a> {
    /// Summaries have no temporality, and are always cumulative.
    pub fn is_cumulative(&self) -> bool {
        self.temporality == 2 || self.kind == Kind::Summary
    }

    pub fn tenant(&self) -> &'a [u8] {
        self.resource.frame.tenant
    }

    pub fn received_at(&self) -> i64 {
        self.resource.frame.received_at
    }

    /// Returns the id of a series, given the sum of the hashes of a point's attributes.
    pub fn series_id(&self, attributes_hash: u64) -> u64 {
        self.identity.and(SipHash::of(&attributes_hash.to_le_bytes())).0
    }

    /// Returns the id of the series of a serialized point.
    pub fn series_of(&self, point: &[u8]) -> Result<u64> {
        Ok(match self.kind {
            Kind::Gauge | Kind::Sum => Row::<Number>::read(self, point)?.series,
            Kind::Histogram => Row::<Histogram>::read(self, point)?.series,
            Kind::ExponentialHistogram => Row::<ExponentialHistogram>::read(self, point)?.series,
            Kind::Summary => Row::<Summary>::read(self, point)?.series,
        })
    }
}

/// Returns the size of the unusually long texts of metrics: names for each point, and the others for each series.
pub fn repeated_bytes(metrics: &[Metric]) -> Result<usize> {
    let (mut total, mut series) = (0usize, HashSet::default());
    for metric in metrics {
        total += metric.name.len().saturating_sub(USUAL_BYTES) * metric.points.len();
        let texts = [metric.unit, metric.description, metric.resource.service, metric.scope_name];
        let series_bytes = texts.map(<[u8]>::len).iter().sum::<usize>().saturating_sub(USUAL_BYTES);
        if series_bytes > 0 {
            for point in &metric.points {
                total += series_bytes * usize::from(series.insert(metric.series_of(point)?));
            }
        }
    }
    Ok(total)
}

/// The content of the field of a `Metric` that has its points.
#[derive(Default)]
struct Data<'a> {
    kind: Option<Kind>,
    temporality: u8,
    is_monotonic: bool,
    points: Vec<&'a [u8]>,
}

pub fn read_metrics<'a>(resources: &'a [Resource<'a>]) -> Result<Vec<Metric<'a>>> {
    let mut metrics = Vec::new();
    for resource in resources {
        for scope in &resource.scopes {
            let (scope_name, messages) = read_scope(scope)?;
            let scope_hash = SipHash::of(scope_name);
            for message in messages {
                metrics.extend(read_metric(message, resource, scope_name, scope_hash)?);
            }
        }
    }
    Ok(metrics)
}

/// Returns the name of the scope of a `ScopeMetrics` message, and its serialized metrics.
fn read_scope(message: &[u8]) -> Result<(&[u8], Vec<&[u8]>)> {
    let (mut name, mut metrics) = (&[][..], Vec::new());
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(scope)) => {
                let mut reader = Reader::new(scope);
                while let Some(field) = reader.field()? {
                    if let (1, Wire::Bytes(text)) = field {
                        name = text;
                    }
                }
            }
            (2, Wire::Bytes(metric)) => metrics.push(metric),
            _ => {}
        }
    }
    Ok((name, metrics))
}

fn read_metric<'a>(
    message: &'a [u8],
    resource: &'a Resource<'a>,
    scope_name: &'a [u8],
    scope_hash: SipHash,
) -> Result<Option<Metric<'a>>> {
    let [mut name, mut description, mut unit] = [&[][..]; 3];
    let mut data = Data::default();
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(text)) => name = text,
            (2, Wire::Bytes(text)) => description = text,
            (3, Wire::Bytes(text)) => unit = text,
            (number, Wire::Bytes(message)) => {
                if let Some(kind) = Kind::of_field(number) {
                    read_data(message, kind, &mut data)?;
                }
            }
            _ => {}
        }
    }
    let Data { kind, temporality, is_monotonic, points } = data;
    Ok(kind.filter(|_| !points.is_empty()).map(|kind| {
        let parts = [&[kind as u8][..], unit, &[temporality], &[u8::from(is_monotonic)], &resource.id.to_le_bytes()];
        let identity = parts.map(SipHash::of).into_iter().fold(SipHash::of(name), SipHash::and).and(scope_hash);
        Metric { resource, scope_name, name, description, unit, kind, temporality, is_monotonic, points, identity }
    }))
}

/// As in protobuf, a further field of the same kind continues the data, and one of another kind replaces it.
fn read_data<'a>(message: &'a [u8], kind: Kind, data: &mut Data<'a>) -> Result<()> {
    if data.kind != Some(kind) {
        *data = Data { kind: Some(kind), ..Data::default() };
    }
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(point)) => data.points.push(point),
            (2, Wire::Varint(number)) if !matches!(kind, Kind::Gauge | Kind::Summary) => {
                data.temporality = if number as u32 <= 2 { number as u8 } else { 0 };
            }
            (3, Wire::Varint(number)) if kind == Kind::Sum => data.is_monotonic = number != 0,
            _ => {}
        }
    }
    Ok(())
}
