//! Rules that drop spans, records and points.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use regex::bytes::{Regex, RegexBuilder};

use super::{ItemRuleDescription, MessageType, Rewrite, Role};
use crate::attributes::{Attribute, Value};
use crate::error::Result;
use crate::short_texts::is_equal;
use crate::wire::{Reader, Wire};

const SEVERITIES: [&str; 6] = ["trace", "debug", "info", "warn", "error", "fatal"];
/// Log shippers such as Promtail send the severity as one of these labels.
const SEVERITY_KEYS: [&[u8]; 2] = [b"level", b"severity"];
const MAX_EXACT_DOUBLE: f64 = (1_u64 << 53) as f64;

pub struct ItemRule {
    role: Role,
    counter: usize,
    conditions: Vec<Condition>,
}

enum Subject {
    SpanName,
    MetricName,
    Severity,
    Body,
    Attribute(Vec<u8>),
}

struct Condition {
    subject: Subject,
    pattern: Regex,
}

impl ItemRule {
    pub fn new((action, counter, descriptions): ItemRuleDescription) -> PyResult<Self> {
        let role = match action.as_str() {
            "drop_spans" => Role::Span,
            "drop_logs" => Role::Record,
            _ => Role::Point,
        };
        let conditions = descriptions.into_iter().map(|(key, values)| {
            let subject = match (key.as_str(), role) {
                ("span:name", _) => Subject::SpanName,
                ("metric:name", _) => Subject::MetricName,
                ("severity", Role::Record) => Subject::Severity,
                ("body", Role::Record) => Subject::Body,
                _ => Subject::Attribute(key.into_bytes()),
            };
            let translate = |value: &String| Vec::from_iter(value.split('*').map(regex::escape)).join("(?s-u:.)*");
            let expression = format!("^(?:{})$", Vec::from_iter(values.iter().map(translate)).join("|"));
            // A rule must apply however many values it lists. The size of the expression only grows with theirs.
            let pattern = RegexBuilder::new(&expression).size_limit(usize::MAX).build();
            Ok(Condition { subject, pattern: pattern.map_err(|error| PyValueError::new_err(error.to_string()))? })
        });
        Ok(Self { role, counter, conditions: conditions.collect::<PyResult<_>>()? })
    }
}

impl Condition {
    fn matches_item(&self, item_type: &MessageType, item: &[u8]) -> Result<bool> {
        match &self.subject {
            Subject::SpanName => Ok(self.pattern.is_match(find_bytes(item, 5)?)),
            Subject::MetricName => Ok(false),
            Subject::Body => {
                let mut body = Value::Empty;
                body.merge(find_bytes(item, 5)?)?;
                self.matches_value(body, true)
            }
            Subject::Severity => Ok(match find(item, 2)? {
                Some(Wire::Varint(number @ 1..=24)) => {
                    self.pattern.is_match(SEVERITIES[(number as usize - 1) / 4].as_bytes())
                }
                _ => self.pattern.is_match(&find_severity_text(item)?.to_ascii_lowercase()),
            }),
            Subject::Attribute(_) => self.matches_attribute(item, |number| item_type.has_attributes_in(number)),
        }
    }

    fn matches_attribute(&self, message: &[u8], is_attribute: impl Fn(u32) -> bool) -> Result<bool> {
        let (Subject::Attribute(key), mut reader) = (&self.subject, Reader::new(message)) else { return Ok(false) };
        while let Some(field) = reader.field()? {
            let (number, Wire::Bytes(bytes)) = field else { continue };
            // Most attributes begin with the length of their key.
            let has_other_key = matches!(*bytes, [0x0A, length @ ..0x80, ..] if usize::from(length) != key.len());
            if is_attribute(number) && !has_other_key {
                let attribute = Attribute::read(bytes)?;
                if is_equal(attribute.key, key) && self.matches_value(attribute.value, true)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn matches_value(&self, value: Value, opens_array: bool) -> Result<bool> {
        match value {
            Value::String(text) => Ok(self.pattern.is_match(text)),
            Value::Int(_) | Value::Bool(_) => Ok(self.pattern.is_match(&value.text())),
            Value::Double(number) if number.fract() == 0.0 && number.abs() <= MAX_EXACT_DOUBLE => {
                self.matches_value(Value::Int(number as i64), false)
            }
            Value::Array(array) if opens_array => {
                let (mut reader, mut has_match) = (Reader::new(array), false);
                while let Some((1, Wire::Bytes(bytes))) = reader.field()? {
                    let mut element = Value::Empty;
                    element.merge(bytes)?;
                    has_match |= self.matches_value(element, false)?;
                }
                Ok(has_match)
            }
            _ => Ok(false),
        }
    }
}

impl Rewrite<'_, '_> {
    /// Notes the conditions that a resource or the name of a metric meets for all items in the message.
    pub fn enter(&mut self, role: Role, message: &[u8]) -> Result<()> {
        self.outer_matches.resize(self.settings.item_rules.len(), Vec::new());
        for (rule, matches) in self.settings.item_rules.iter().zip(&mut self.outer_matches) {
            matches.resize(rule.conditions.len(), false);
            for (condition, is_met) in rule.conditions.iter().zip(matches) {
                *is_met = match (role, &condition.subject) {
                    (Role::Resource, _) => {
                        condition.matches_attribute(find_bytes(message, 1)?, |number| number == 1)?
                    }
                    (_, Subject::MetricName) => condition.pattern.is_match(find_bytes(message, 1)?),
                    _ => *is_met,
                };
            }
        }
        Ok(())
    }

    /// Returns whether a rule drops a message, and counts that.
    pub fn drops_item(&mut self, item_type: &MessageType, item: &[u8]) -> Result<bool> {
        let rules = self.settings.item_rules.iter().zip(&self.outer_matches);
        'rules: for (rule, outer_matches) in rules.filter(|(rule, _)| rule.role == item_type.role) {
            for (condition, &is_met) in rule.conditions.iter().zip(outer_matches) {
                if !is_met && !condition.matches_item(item_type, item)? {
                    continue 'rules;
                }
            }
            self.hits.push(rule.counter);
            return Ok(true);
        }
        Ok(false)
    }
}

fn find_severity_text(record: &[u8]) -> Result<&[u8]> {
    let text = find_bytes(record, 3)?;
    if !text.is_empty() {
        return Ok(text);
    }
    for key in SEVERITY_KEYS {
        let mut reader = Reader::new(record);
        while let Some(field) = reader.field()? {
            let (6, Wire::Bytes(bytes)) = field else { continue };
            let attribute = Attribute::read(bytes)?;
            match attribute.value {
                Value::String(level) if attribute.key == key && !level.is_empty() => return Ok(level),
                _ => {}
            }
        }
    }
    Ok(b"")
}

fn find(message: &[u8], number: u32) -> Result<Option<Wire<'_>>> {
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        if field.0 == number {
            return Ok(Some(field.1));
        }
    }
    Ok(None)
}

fn find_bytes(message: &[u8], number: u32) -> Result<&[u8]> {
    Ok(if let Some(Wire::Bytes(bytes)) = find(message, number)? { bytes } else { b"" })
}
