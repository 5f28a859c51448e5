//! The Python module `spanhouse_native`. spanhouse_native.pyi documents its functions.
//!
//! It creates the same rows as the materialized views in storage's schema. tests/native compares both.

mod attribute_keys;
mod attributes;
mod block;
mod error;
mod frames;
mod hash;
mod logs;
mod metrics;
mod privacy;
mod resources;
mod scopes;
mod short_texts;
mod traces;
mod validation;
mod wire;

use std::io::Write;
use std::num::NonZeroU32;
use std::panic::{UnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};

use pyo3::exceptions::{PyMemoryError, PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::block::Block;
use crate::error::Error;
use crate::validation::Validator;

/// For a smaller request, getting the interpreter lock back can take longer than its validation.
const MIN_BYTES_WITHOUT_LOCK: usize = 1 << 20;

type Shards<'py> = Vec<Vec<(&'static str, Bound<'py, PyBytes>)>>;

#[pyclass(frozen, get_all, module = "spanhouse_native")]
struct TraceCounts {
    spans: usize,
    invalid_ids: usize,
    too_old: usize,
    earliest: u64,
    trace_ids: Vec<u8>,
    messages: usize,
    values: usize,
}

#[pyfunction]
fn check_traces(py: Python, body: &[u8], too_old_start: u64, too_old_end: u64) -> PyResult<TraceCounts> {
    run_check(py, body, || {
        let mut validator = Validator::default();
        let counts = traces::check(&mut validator, body, too_old_start..too_old_end)?;
        let Validator { messages, values } = validator;
        Ok(TraceCounts {
            spans: counts.spans,
            invalid_ids: counts.invalid_ids,
            too_old: counts.too_old,
            earliest: counts.earliest,
            trace_ids: counts.trace_ids,
            messages,
            values,
        })
    })
}

#[derive(Default)]
#[pyclass(frozen, module = "spanhouse_native")]
struct NameBudgets(Mutex<traces::Budgets>);

#[pymethods]
impl NameBudgets {
    #[new]
    fn new() -> Self {
        Self::default()
    }
}

#[pyfunction]
#[pyo3(signature = (segment, shards = NonZeroU32::MIN, budgets = None, roles = Vec::new(), weight_attribute = None))]
fn convert_traces<'py>(
    py: Python<'py>,
    segment: &[u8],
    shards: NonZeroU32,
    budgets: Option<&NameBudgets>,
    roles: Vec<(String, String)>,
    weight_attribute: Option<String>,
) -> PyResult<Shards<'py>> {
    let roles = roles.into_iter().map(|(pattern, role)| Some((pattern, traces::Role::parse(role.as_bytes())?)));
    let roles = roles.collect::<Option<_>>().ok_or_else(|| PyValueError::new_err("unknown role"))?;
    let overrides = traces::Overrides { roles, weight_key: weight_attribute };
    let unused_budgets = NameBudgets::default();
    let budgets = &budgets.unwrap_or(&unused_budgets).0;
    let convert = || {
        traces::convert(segment, shards.get(), &mut budgets.lock().unwrap_or_else(PoisonError::into_inner), &overrides)
    };
    let shards = py.detach(|| run(convert))?;
    shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect()
}

#[pyclass(frozen, get_all, module = "spanhouse_native")]
struct MetricCounts {
    points: usize,
    invalid: usize,
    messages: usize,
    values: usize,
}

#[pyfunction]
fn check_metrics(py: Python, body: &[u8], valid_start: u64, valid_end: u64) -> PyResult<MetricCounts> {
    run_check(py, body, || {
        let mut validator = Validator::default();
        let counts = metrics::check(&mut validator, body, valid_start..valid_end)?;
        let Validator { messages, values } = validator;
        Ok(MetricCounts { points: counts.points, invalid: counts.invalid, messages, values })
    })
}

#[pyfunction]
#[pyo3(signature = (segment, full_metrics, known_series, inserter, shards = NonZeroU32::MIN))]
fn convert_metrics<'py>(
    py: Python<'py>,
    segment: &[u8],
    full_metrics: Vec<metrics::FullMetric>,
    known_series: &[u8],
    inserter: &str,
    shards: NonZeroU32,
) -> PyResult<Shards<'py>> {
    let limits = || metrics::SeriesLimits::new(&full_metrics, known_series, inserter);
    let shards = py.detach(|| run(|| metrics::convert(segment, &limits(), shards.get())))?;
    shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect()
}

#[pyclass(frozen, get_all, module = "spanhouse_native")]
struct LogCounts {
    records: usize,
    too_old: usize,
    without_time: usize,
    messages: usize,
    values: usize,
}

#[pyfunction]
fn check_logs(py: Python, body: &[u8], too_old_start: u64, too_old_end: u64) -> PyResult<LogCounts> {
    run_check(py, body, || {
        let mut validator = Validator::default();
        let (records, too_old, without_time) = logs::check(&mut validator, body, too_old_start..too_old_end)?;
        let Validator { messages, values } = validator;
        Ok(LogCounts { records, too_old, without_time, messages, values })
    })
}

#[pyfunction]
#[pyo3(signature = (segment, shards = NonZeroU32::MIN))]
fn convert_logs<'py>(py: Python<'py>, segment: &[u8], shards: NonZeroU32) -> PyResult<Shards<'py>> {
    let shards = py.detach(|| run(|| logs::convert(segment, shards.get())))?;
    shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect()
}

fn run_check<T: Send>(
    py: Python,
    body: &[u8],
    check: impl FnOnce() -> error::Result<T> + Send + UnwindSafe,
) -> PyResult<T> {
    if body.len() < MIN_BYTES_WITHOUT_LOCK { run(check) } else { py.detach(|| run(check)) }
}

/// Runs a function on untrusted input. A panic refuses this input, instead of ending the caller's task.
fn run<T>(function: impl FnOnce() -> error::Result<T> + UnwindSafe) -> PyResult<T> {
    match catch_unwind(function) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(Error::Malformed(reason))) => Err(PyValueError::new_err(reason)),
        Ok(Err(Error::TooLarge)) => Err(PyMemoryError::new_err("its rows would be far larger than its requests")),
        Err(_) => Err(PyRuntimeError::new_err("internal error of spanhouse-native")),
    }
}

/// Returns the table and the bytes of each block that has rows.
fn encode_blocks(py: Python<'_>, blocks: Vec<Block>) -> PyResult<Vec<(&'static str, Bound<'_, PyBytes>)>> {
    let encode = |block: Block| {
        let table = block.table;
        let parts = block.finish();
        let bytes = PyBytes::new_with(py, parts.iter().map(Vec::len).sum(), |mut bytes| {
            Ok(parts.iter().try_for_each(|part| bytes.write_all(part))?)
        })?;
        Ok((table, bytes))
    };
    blocks.into_iter().filter(|block| block.rows > 0).map(encode).collect()
}

#[pymodule]
mod spanhouse_native {
    #[pymodule_export]
    use super::{
        LogCounts, MetricCounts, NameBudgets, TraceCounts, check_logs, check_metrics, check_traces, convert_logs,
        convert_metrics, convert_traces,
    };

    #[pymodule_export]
    use super::privacy::PrivacyRewriter;

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");

    /// The latest migration that changed the blocks or the arguments.
    #[pymodule_export]
    const SCHEMA: u32 = 42;
}
