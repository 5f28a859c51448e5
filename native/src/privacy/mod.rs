//! Privacy rules for serialized requests.
//!
//! Python selects the rules for each key once. This module handles the common values, and passes the others to Python.
//!
//! These values are left to Python, which is ten to twenty times slower: log bodies other than JSON, maps, and pairs or
//! queries within texts, if a rule changes them; unusual JSON, such as a line within a line; texts in which `scrub` may
//! find something; and metrics whose points are merged.

mod actions;
mod attributes;
mod conditions;
mod geo;
mod lines;
mod messages;
mod pairs;
mod suspects;
mod values;

use std::panic::{AssertUnwindSafe, catch_unwind};

use foldhash::HashMap;
use hmac::{Hmac, KeyInit};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use sha2::Sha256;

use self::actions::{Action, Step, Steps};
use self::conditions::ItemRule;
use self::geo::{Location, LocationCache};
pub use self::suspects::SuspectFinder;
use crate::error::Error;

const MAX_CACHED_KEYS: usize = 10_000;
const MAX_CACHED_LENGTH: usize = 512;

/// An action, the length for `truncate` or rank for `geo`, the number of its counter, and whether it is of the preset.
type StepDescription = (String, u32, usize, bool, bool);
/// Number, wire type, whether it is repeated, kind, and the index of its type or the name and the rules of its text.
type FieldDescription = (usize, u8, bool, String, usize, String, Vec<StepDescription>);
type ItemRuleDescription = (String, usize, Vec<(String, Vec<String>)>);

#[derive(Clone, Default)]
enum Kind {
    #[default]
    Unknown,
    Other,
    Attributes,
    Body,
    Text(String, Steps),
    Message(usize),
}

#[derive(Clone, Default)]
struct Field {
    kind: Kind,
    wire_type: u8,
    is_repeated: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Resource,
    Metric,
    Span,
    Record,
    Point,
    Exemplar,
    Other,
}

struct MessageType {
    role: Role,
    /// By their number.
    fields: Vec<Field>,
}

impl MessageType {
    fn new(name: &str, descriptions: Vec<FieldDescription>) -> Self {
        let role = match name {
            "ResourceSpans" | "ResourceLogs" | "ResourceMetrics" => Role::Resource,
            "Metric" => Role::Metric,
            "Exemplar" => Role::Exemplar,
            "Span" => Role::Span,
            "LogRecord" => Role::Record,
            _ if name.ends_with("DataPoint") => Role::Point,
            _ => Role::Other,
        };
        let mut fields = vec![Field::default(); u32::BITS as usize];
        for (number, wire_type, is_repeated, kind, index, text_name, steps) in descriptions {
            let kind = match kind.as_str() {
                "attributes" => Kind::Attributes,
                "body" => Kind::Body,
                "text" => Kind::Text(text_name, read_steps(steps)),
                "message" => Kind::Message(index),
                _ => Kind::Other,
            };
            fields[number] = Field { kind, wire_type, is_repeated };
        }
        Self { role, fields }
    }

    fn has_attributes_in(&self, number: u32) -> bool {
        self.fields.get(number as usize).is_some_and(|field| matches!(field.kind, Kind::Attributes))
    }
}

struct Settings {
    types: Vec<MessageType>,
    item_rules: Vec<ItemRule>,
    hmac: Hmac<Sha256>,
    scrubs: bool,
    has_member_rules: bool,
}

#[pyclass(module = "spanhouse_native")]
pub struct PrivacyRewriter {
    settings: Settings,
    /// The rules by key, for attributes and for the members of log bodies.
    cache: [HashMap<Vec<u8>, Steps>; 2],
    locations: LocationCache,
}

#[pymethods]
impl PrivacyRewriter {
    #[new]
    fn new(
        types: Vec<(String, Vec<FieldDescription>)>,
        item_rules: Vec<ItemRuleDescription>,
        key: &[u8],
        scrubs: bool,
        has_member_rules: bool,
    ) -> PyResult<Self> {
        let types = types.into_iter().map(|(name, fields)| MessageType::new(&name, fields)).collect();
        let item_rules = item_rules.into_iter().map(ItemRule::new).collect::<PyResult<_>>()?;
        let hmac = Hmac::new_from_slice(key).expect("a key can have any length");
        let settings = Settings { types, item_rules, hmac, scrubs, has_member_rules };
        Ok(Self { settings, cache: Default::default(), locations: Default::default() })
    }

    fn rewrite<'py>(
        &mut self,
        request_type: usize,
        body: Bound<'py, PyBytes>,
        censor: Bound<'py, PyAny>,
        suffix_key: &[u8],
        has_series: bool,
        locate: Option<Bound<'py, PyAny>>,
    ) -> PyResult<(Bound<'py, PyBytes>, Vec<usize>)> {
        if let Some(locate) = &locate {
            self.locations.set_source(locate)?;
        }
        let mut rewrite = Rewrite {
            settings: &self.settings,
            cache: &mut self.cache,
            censor: &censor,
            output: Vec::with_capacity(body.as_bytes().len()),
            hits: Vec::new(),
            outer_matches: Vec::new(),
            series_changes: 0,
            suffix_hmac: Hmac::new_from_slice(suffix_key).expect("a key can have any length"),
            has_series,
            removed: Vec::new(),
            locate: locate.as_ref(),
            locations: &mut self.locations,
            may_have_locations: locate.is_some() && memchr::memmem::find(body.as_bytes(), b".iso_code").is_some(),
            location: None,
        };
        let result =
            catch_unwind(AssertUnwindSafe(|| rewrite.message(&self.settings.types[request_type], body.as_bytes())));
        result.map_err(|_| Error::Malformed("internal error of spanhouse-native"))??;
        let mut counts = vec![0; rewrite.hits.iter().max().map_or(0, |counter| counter + 1)];
        rewrite.hits.iter().for_each(|&counter| counts[counter] += 1);
        let is_unchanged = rewrite.output == body.as_bytes();
        Ok((if is_unchanged { body } else { PyBytes::new(censor.py(), &rewrite.output) }, counts))
    }
}

/// The state while one request is rewritten.
struct Rewrite<'a, 'py> {
    settings: &'a Settings,
    cache: &'a mut [HashMap<Vec<u8>, Steps>; 2],
    censor: &'a Bound<'py, PyAny>,
    output: Vec<u8>,
    /// A counter's number for each hit, so that those of an unfinished value can be taken back.
    hits: Vec<usize>,
    /// For each condition of each item rule, whether the current resource or the name of the metric meets it.
    outer_matches: Vec<Vec<bool>>,
    /// How many points were dropped, and attributes of points changed.
    series_changes: usize,
    suffix_hmac: Hmac<Sha256>,
    has_series: bool,
    /// The values that rules have hidden in the current log record, whose message may repeat them.
    removed: Vec<Vec<u8>>,
    locate: Option<&'a Bound<'py, PyAny>>,
    locations: &'a mut LocationCache,
    /// Whether the sender may have set `geo.*` anywhere in the request.
    may_have_locations: bool,
    /// That of the addresses which `geo` has dropped from the current message.
    location: Option<Location>,
}

impl Rewrite<'_, '_> {
    #[inline(always)]
    fn steps(&mut self, key: &[u8], in_body: bool) -> PyResult<Steps> {
        match self.cache[usize::from(in_body)].get(key) {
            Some(steps) => Ok(*steps),
            None => self.select_steps(key, in_body),
        }
    }

    #[cold]
    fn select_steps(&mut self, key: &[u8], in_body: bool) -> PyResult<Steps> {
        let name = String::from_utf8_lossy(key);
        let mut steps = read_steps(self.censor.call_method1("describe_steps", (name, in_body))?.extract()?);
        if self.settings.scrubs && actions::may_have_secret(key) {
            steps[0].action = Action::AskPython;
        }
        let cache = &mut self.cache[usize::from(in_body)];
        if cache.len() >= MAX_CACHED_KEYS {
            cache.clear();
        }
        if key.len() <= MAX_CACHED_LENGTH {
            cache.insert(key.to_vec(), steps);
        }
        Ok(steps)
    }
}

fn read_steps(descriptions: Vec<StepDescription>) -> Steps {
    let mut steps = Steps::default();
    for (step, (action, argument, counter, is_preset, masks_repeats)) in steps.iter_mut().zip(descriptions) {
        *step = Step {
            action: Action::new(&action, argument),
            counter,
            is_preset,
            masks_repeats,
            is_geo: action == "geo",
            rank: argument,
        };
    }
    steps
}

impl From<Error> for PyErr {
    fn from(error: Error) -> Self {
        PyValueError::new_err(format!("{error:?}"))
    }
}
