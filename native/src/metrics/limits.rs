//! The limit on the number of series of a metric (`max_series`).

use foldhash::{HashMap, HashSet};

use super::metric::{Kind, Metric, read_metrics};
use crate::error::Result;
use crate::resources::read_request;
use crate::wire::{Reader, Wire, write_field};

/// Tenant, name, and the services that get no new series, with their namespaces. No services stand for all.
pub type FullMetric = (String, String, Vec<String>);
/// Numbers of points by the name of their metric.
pub type RefusedPoints = std::collections::HashMap<String, usize>;
type Services = HashSet<Vec<u8>>;

/// The levels from a request to its points: resource, scope, metric, and list of points.
const METRIC_LEVEL: usize = 3;
const POINTS_LEVEL: usize = 4;

/// A state of the tables `metric_limits` and `metric_series`.
pub struct SeriesLimits {
    /// By tenant and name.
    full_metrics: HashMap<String, HashMap<Vec<u8>, Services>>,
    known_series: HashSet<u64>,
}

impl SeriesLimits {
    /// `known_series` has the ids of the series of the full metrics, eight bytes each.
    pub fn new(metrics: Vec<FullMetric>, known_series: &[u8]) -> Self {
        let mut full_metrics = HashMap::<_, HashMap<_, _>>::default();
        for (tenant, name, services) in metrics {
            let services = services.into_iter().map(String::into_bytes).collect();
            full_metrics.entry(tenant).or_default().insert(name.into_bytes(), services);
        }
        Self { full_metrics, known_series: super::packed::fixed_numbers(known_series).collect() }
    }

    /// Returns a request without the points of the series that are refused, if it has any.
    pub fn apply(&self, tenant: &str, body: &[u8]) -> Result<Option<(Vec<u8>, RefusedPoints)>> {
        let Some(full_metrics) = self.full_metrics.get(tenant) else { return Ok(None) };
        let resources = read_request(body)?;
        let (mut addresses, mut counts) = (HashSet::default(), RefusedPoints::new());
        for metric in read_metrics(&resources)? {
            if !full_metrics.get(metric.name).is_some_and(|services| is_limited(&metric, services)) {
                continue;
            }
            for point in &metric.points {
                if !self.known_series.contains(&metric.series_of(point)?) {
                    addresses.insert(point.as_ptr());
                    *counts.entry(String::from_utf8_lossy(metric.name).into()).or_default() += 1;
                }
            }
        }
        if counts.is_empty() { Ok(None) } else { Ok(Some((without_points(body, 0, &addresses)?, counts))) }
    }
}

fn is_limited(metric: &Metric, services: &Services) -> bool {
    let service = match metric.resource.attributes.first_text(&["service.namespace"]) {
        Some(namespace) => [&namespace, &b"/"[..], metric.resource.service].concat(),
        None => metric.resource.service.to_vec(),
    };
    services.is_empty() || services.contains(&service)
}

/// Copies a request, or a message at a level below it, except the points that are at some addresses in it.
fn without_points(message: &[u8], level: usize, addresses: &HashSet<*const u8>) -> Result<Vec<u8>> {
    let leads_to_points = |number| match level {
        0 => number == 1,
        METRIC_LEVEL => Kind::of_field(number).is_some(),
        POINTS_LEVEL => false,
        _ => number == 2,
    };
    let (mut reader, mut output) = (Reader::new(message), Vec::with_capacity(message.len()));
    loop {
        let rest = reader.rest();
        match reader.field()? {
            None => return Ok(output),
            Some((1, Wire::Bytes(point))) if level == POINTS_LEVEL && addresses.contains(&point.as_ptr()) => {}
            Some((number, Wire::Bytes(inner))) if leads_to_points(number) => {
                write_field(&mut output, number, &without_points(inner, level + 1, addresses)?)
            }
            Some(_) => output.extend_from_slice(&rest[..rest.len() - reader.rest().len()]),
        }
    }
}
