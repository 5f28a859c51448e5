//! The Python module `spanhouse_native`. spanhouse_native.pyi documents its functions.

mod attribute_keys;
mod attributes;
mod block;
mod conventions;
mod error;
mod frames;
mod hash;
mod logs;
mod metrics;
mod privacy;
mod repetition;
mod resources;
mod scopes;
mod short_texts;
mod shortening;
mod traces;
mod validation;
mod wire;

use std::collections::HashMap;
use std::io::Write;
use std::num::NonZeroU32;
use std::panic::{UnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};

use pyo3::exceptions::{PyMemoryError, PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::attributes::{Attribute, Attributes, Value};
use crate::block::Block;
use crate::error::Error;
use crate::traces::{Kind, Outcome, Status};
use crate::validation::{Validator, Verdicts};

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
    shortened: usize,
    repeated_bytes: usize,
}

#[pyfunction]
fn check_traces(py: Python, body: &[u8], too_old_start: u64, too_old_end: u64) -> PyResult<TraceCounts> {
    run_check(py, body, || {
        let mut validator = Validator::default();
        let counts = traces::check(&mut validator, body, too_old_start..too_old_end)?;
        let Validator { messages, values, shortened, repeated_bytes, .. } = validator;
        Ok(TraceCounts {
            spans: counts.spans,
            invalid_ids: counts.invalid_ids,
            too_old: counts.too_old,
            earliest: counts.earliest,
            trace_ids: counts.trace_ids,
            messages,
            values,
            shortened,
            repeated_bytes,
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
#[pyo3(signature = (segment, shards = NonZeroU32::MIN, budgets = None, roles = Vec::new(), weight_attribute = None, retention = None))]
fn convert_traces<'py>(
    py: Python<'py>,
    segment: &[u8],
    shards: NonZeroU32,
    budgets: Option<&NameBudgets>,
    roles: Vec<(String, String)>,
    weight_attribute: Option<String>,
    retention: Option<u32>,
) -> PyResult<Shards<'py>> {
    let roles = roles.into_iter().map(|(pattern, role)| Some((pattern, traces::Role::parse(role.as_bytes())?)));
    let roles = roles.collect::<Option<_>>().ok_or_else(|| PyValueError::new_err("unknown role"))?;
    let overrides = traces::Overrides { roles, weight_key: weight_attribute, retention };
    let unused_budgets = NameBudgets::default();
    let budgets = &budgets.unwrap_or(&unused_budgets).0;
    let convert = || {
        traces::convert(segment, shards.get(), &mut budgets.lock().unwrap_or_else(PoisonError::into_inner), &overrides)
    };
    let shards = py.detach(|| run(convert))?;
    shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect()
}

#[pyfunction]
fn correct_traces<'py>(
    py: Python<'py>,
    tenant: &str,
    rows: &[u8],
    environments: HashMap<u64, Vec<u8>>,
    budgets: &NameBudgets,
) -> PyResult<(Vec<traces::Change>, Shards<'py>)> {
    let correct = || {
        let budgets = &mut budgets.0.lock().unwrap_or_else(PoisonError::into_inner);
        traces::correct(tenant.as_bytes(), rows, &environments, budgets)
    };
    let (changes, shards) = py.detach(|| run(correct))?;
    Ok((changes, shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect::<PyResult<_>>()?))
}

#[pyfunction]
fn read_spans(py: Python, segment: &[u8]) -> PyResult<(Vec<traces::ResourceRow>, Vec<traces::SpanRow>)> {
    py.detach(|| run(|| traces::read_rows(segment)))
}

#[pyfunction]
fn derive_server_id(shared_id: &[u8], service: &str, start: u64) -> [u8; 8] {
    traces::derive_server_id(shared_id, service.as_bytes(), start)
}

#[pyfunction]
fn has_request_failed(attributes: HashMap<String, String>) -> bool {
    let items =
        attributes.iter().map(|(key, text)| Attribute { key: key.as_bytes(), value: Value::String(text.as_bytes()) });
    Outcome::of(Kind::Server, Status::Unset, &Attributes::from_iter(items)).has_failed
}

#[pyfunction]
fn name_code<'a>(http: &'a str, rpc: &str) -> &'a str {
    traces::name_code(http, rpc)
}

#[pyfunction]
fn is_rejection(code: &str) -> bool {
    traces::is_rejection(code.as_bytes())
}

#[pyfunction]
fn simplify_route(route: &[u8]) -> Option<Vec<u8>> {
    traces::simplify_django_route(route)
}

#[pyfunction]
fn list_conventions() -> Vec<(&'static str, &'static [&'static str])> {
    conventions::ALL.to_vec()
}

#[pyclass(frozen, get_all, module = "spanhouse_native")]
struct ItemCounts {
    items: usize,
    verdicts: Vec<u8>,
    messages: usize,
    values: usize,
    shortened: usize,
    repeated_bytes: usize,
}

impl ItemCounts {
    fn of(check: impl FnOnce(&mut Validator) -> error::Result<Verdicts>) -> error::Result<Self> {
        let mut validator = Validator::default();
        let Verdicts { items, numbers } = check(&mut validator)?;
        let Validator { messages, values, shortened, repeated_bytes, .. } = validator;
        Ok(Self { items, verdicts: numbers, messages, values, shortened, repeated_bytes })
    }
}

#[pyfunction]
fn check_metrics(py: Python, body: &[u8], valid_start: u64, valid_end: u64) -> PyResult<ItemCounts> {
    run_check(py, body, || ItemCounts::of(|validator| metrics::check(validator, body, valid_start..valid_end)))
}

#[pyclass(frozen, module = "spanhouse_native")]
struct SeriesLimits(metrics::SeriesLimits);

#[pymethods]
impl SeriesLimits {
    #[new]
    fn new(full_metrics: Vec<metrics::FullMetric>, known_series: &[u8]) -> Self {
        Self(metrics::SeriesLimits::new(full_metrics, known_series))
    }

    fn apply(&self, py: Python, tenant: &str, body: &[u8]) -> PyResult<Option<(Vec<u8>, metrics::RefusedPoints)>> {
        run_check(py, body, || self.0.apply(tenant, body))
    }
}

#[pyfunction]
#[pyo3(signature = (segment, shards = NonZeroU32::MIN))]
fn convert_metrics<'py>(py: Python<'py>, segment: &[u8], shards: NonZeroU32) -> PyResult<Shards<'py>> {
    let shards = py.detach(|| run(|| metrics::convert(segment, shards.get())))?;
    shards.into_iter().map(|blocks| encode_blocks(py, blocks)).collect()
}

#[pyfunction]
fn check_logs(py: Python, body: &[u8], too_old_start: u64, too_old_end: u64) -> PyResult<ItemCounts> {
    run_check(py, body, || ItemCounts::of(|validator| logs::check(validator, body, too_old_start..too_old_end)))
}

#[pyfunction]
#[pyo3(signature = (segment, shards = NonZeroU32::MIN, retention = None))]
fn convert_logs<'py>(
    py: Python<'py>,
    segment: &[u8],
    shards: NonZeroU32,
    retention: Option<u32>,
) -> PyResult<Shards<'py>> {
    let shards = py.detach(|| run(|| logs::convert(segment, shards.get(), retention)))?;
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
        ItemCounts, NameBudgets, SeriesLimits, TraceCounts, check_logs, check_metrics, check_traces, convert_logs,
        convert_metrics, convert_traces, correct_traces, derive_server_id, has_request_failed, is_rejection,
        list_conventions, name_code, read_spans, simplify_route,
    };

    #[pymodule_export]
    use super::{
        privacy::{PrivacyRewriter, SuspectFinder},
        traces::SpanRow,
    };

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");

    /// The latest migration that changed the blocks or the arguments.
    #[pymodule_export]
    const SCHEMA: u32 = 43;
}
