//! The limit on the number of series of a metric (`max_series`).

use foldhash::HashSet;

/// The state of the tables `metric_limits` and `metric_series` before an insert.
pub struct SeriesLimits<'a> {
    full_metrics: HashSet<(&'a [u8], &'a [u8])>,
    known_series: HashSet<u64>,
    /// Identifies the process in the table `metric_refused`.
    pub inserter: &'a str,
}

impl<'a> SeriesLimits<'a> {
    /// `full_metrics` has tenants and names. `known_series` has the ids of their series, eight bytes each.
    pub fn new(full_metrics: &'a [(String, String)], known_series: &[u8], inserter: &'a str) -> Self {
        Self {
            full_metrics: full_metrics.iter().map(|(tenant, name)| (tenant.as_bytes(), name.as_bytes())).collect(),
            known_series: super::packed::fixed_numbers(known_series).collect(),
            inserter,
        }
    }

    /// Returns the only series that a full metric accepts, or `None` if the metric is not full.
    pub fn allowed_series(&self, tenant: &'a [u8], name: &'a [u8]) -> Option<&HashSet<u64>> {
        self.full_metrics.contains(&(tenant, name)).then_some(&self.known_series)
    }
}
