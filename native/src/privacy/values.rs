//! The rewriting of scalars and lists, and the search for what rules may change in maps and log lines.

use std::ops::Range;
use std::sync::LazyLock;

use pyo3::PyResult;
use regex::bytes::Regex;

use super::Rewrite;
use super::actions::{Action, Steps, is_clean};
use super::pairs::may_have_pairs;
use crate::attributes::{Value, split_short_attribute};
use crate::logs::{Parser, compile};
use crate::wire::{Reader, Wire, write_varint};

/// Python masks deeper values, and counts a line within a line as four levels.
pub const MAX_DEPTH: usize = 24;
pub const LINE_DEPTH: usize = 4;
pub const MAX_PREFIX: usize = 256;

/// Returns the key and value of a `KeyValue` that has nothing else.
#[inline(always)]
pub fn split_attribute(attribute: &[u8]) -> Option<(&[u8], Value<'_>)> {
    if let Some((key, text)) = split_short_attribute(attribute) {
        return Some((key, Value::String(text)));
    }
    let mut reader = Reader::new(attribute);
    match (reader.field().ok()??, reader.field().ok()??) {
        ((1, Wire::Bytes(key)), (2, Wire::Bytes(value))) if reader.is_empty() => Some((key, split_value(value)?)),
        _ => None,
    }
}

/// Returns the value of an `AnyValue` that has nothing else.
#[inline(always)]
pub fn split_value(message: &[u8]) -> Option<Value<'_>> {
    let mut reader = Reader::new(message);
    let value = match reader.field().ok()? {
        None => Value::Empty,
        Some((1, Wire::Bytes(text))) => Value::String(text),
        Some((2, Wire::Varint(number @ 0..=1))) => Value::Bool(number == 1),
        Some((3, Wire::Varint(number))) => Value::Int(number as i64),
        Some((4, Wire::Fixed64(bits))) => Value::Double(f64::from_bits(bits)),
        Some((5, Wire::Bytes(array))) => Value::Array(array),
        Some((6, Wire::Bytes(map))) => Value::Map(map),
        Some((7, Wire::Bytes(bytes))) => Value::Bytes(bytes),
        _ => return None,
    };
    reader.is_empty().then_some(value)
}

/// Calls `visit` with each element of an array or a map. Returns `None` if that does, or for an unknown field.
fn for_each(list: &[u8], mut visit: impl FnMut(&[u8]) -> Option<()>) -> Option<()> {
    let mut reader = Reader::new(list);
    while let Some(field) = reader.field().ok()? {
        let (1, Wire::Bytes(element)) = field else { return None };
        visit(element)?;
    }
    Some(())
}

pub fn has_color(line: &[u8]) -> bool {
    static COLOR: LazyLock<Regex> = LazyLock::new(|| compile(r"\x1b|\\u001[bB]"));
    line.iter().fold(false, |has_escape, &byte| has_escape | (byte == 0x1B) | (byte == b'\\')) && COLOR.is_match(line)
}

/// Returns where the JSON object of a line begins.
pub fn find_json(line: &[u8]) -> Option<usize> {
    static JSON_START: LazyLock<Regex> =
        LazyLock::new(|| compile(r"^(?:\d[\dT:.Z+-]* std(?:out|err) [FP] ){0,2}(?:\xEF\xBB\xBF)?[ \t\r\n]*\{"));
    if line.starts_with(b"{") { Some(0) } else { JSON_START.shortest_match(line).map(|end| end - 1) }
}

pub fn only_scrubs(steps: &Steps) -> bool {
    steps.iter().all(|step| matches!(step.action, Action::Keep | Action::Scrub))
}

impl Rewrite<'_, '_> {
    #[inline(always)]
    pub fn is_unchanged(&self, steps: &Steps, value: Value) -> bool {
        only_scrubs(steps) && !value.is_nested() && (steps[0].action == Action::Keep || is_clean(value))
    }

    /// Returns whether rules may change a pair within a text or a list that is no log body.
    #[inline(always)]
    pub fn may_change_pairs(&mut self, steps: &Steps, value: Value) -> PyResult<bool> {
        let has_pairs = match value {
            Value::String(text) => self.settings.has_member_rules && may_have_pairs(text),
            _ => matches!(value, Value::Array(_)),
        };
        let is_readable = |action| matches!(action, Action::Keep | Action::Scrub | Action::Truncate(_));
        if !has_pairs || !steps.iter().all(|step| is_readable(step.action)) {
            return Ok(false);
        }
        let mut search = Search { rewrite: self, in_body: false, error: Ok(()) };
        let is_unchanged = search.value(b"", value, 0).is_some();
        search.error.map(|()| !is_unchanged)
    }

    /// Writes an `AnyValue` after its rules. Returns `None` to leave it to Python.
    pub fn write_value(&mut self, number: u32, steps: &Steps, value: Value, opens_array: bool) -> Option<()> {
        let content = self.open(number, value.size() + 2);
        match value {
            Value::Array(array) if opens_array && steps[0].action != Action::AskPython => {
                let elements = self.open(5, array.len());
                for_each(array, |element| self.write_value(1, steps, split_value(element)?, false))?;
                self.close(elements);
            }
            Value::Array(_) | Value::Map(_) => return None,
            _ => self.write_scalar(steps, value, 1)?,
        }
        self.close(content);
        Some(())
    }

    /// Returns a scalar after its rules, and counts their hits. New strings are written to the empty `texts`.
    #[inline(always)]
    pub fn apply<'v>(&mut self, steps: &Steps, mut value: Value<'v>, texts: &'v mut [Vec<u8>; 3]) -> Option<Value<'v>> {
        for (step, text) in steps.iter().zip(texts).filter(|(step, _)| step.action != Action::Keep) {
            text.reserve(if step.action == Action::Url { value.size() + 16 } else { 0 });
            let result = step.action.apply(value, &self.settings.hmac, text)?;
            if step.action != Action::Scrub && result != value {
                self.hits.push(step.counter);
            }
            value = result;
        }
        Some(value)
    }

    /// Writes a scalar after its rules, as a field of `AnyValue` or else as the string `number`.
    pub fn write_scalar(&mut self, steps: &Steps, value: Value, number: u32) -> Option<()> {
        match self.apply(steps, value, &mut Default::default())? {
            Value::String(text) => self.write_bytes(number, text),
            Value::Bytes(bytes) => self.write_bytes(7, bytes),
            Value::Bool(is_true) => self.output.extend([0x10, is_true.into()]),
            Value::Int(integer) => [0x18, integer as u64].iter().for_each(|&part| write_varint(&mut self.output, part)),
            Value::Double(double) if double.is_nan() => return None,
            Value::Double(double) => self.output.extend([0x21].into_iter().chain(double.to_le_bytes())),
            _ => {}
        }
        Some(())
    }

    /// Returns whether no rule changes a map or a log body, or anything in it.
    pub fn is_untouched(&mut self, key: &[u8], steps: &Steps, value: Value, in_body: bool) -> PyResult<bool> {
        let prefix = if in_body { Vec::new() } else { [key, b"."].concat() };
        let mut search = Search { rewrite: self, in_body, error: Ok(()) };
        let is_untouched = only_scrubs(steps) && search.value(&prefix, value, 0).is_some();
        search.error.map(|()| is_untouched)
    }

    pub fn write_bytes(&mut self, number: u32, bytes: &[u8]) {
        self.open(number, bytes.len());
        self.output.extend_from_slice(bytes);
    }

    /// Writes the tag of a field and its probable length, and returns where that length is.
    pub fn open(&mut self, number: u32, length: usize) -> Range<usize> {
        write_varint(&mut self.output, u64::from(number << 3 | 2));
        let start = self.output.len();
        write_varint(&mut self.output, length as u64);
        start..self.output.len()
    }

    /// Corrects the length of the field that ends here.
    pub fn close(&mut self, length: Range<usize>) {
        let end = self.output.len();
        write_varint(&mut self.output, (end - length.end) as u64);
        if self.output.len() - end == length.len() {
            self.output.copy_within(end.., length.start);
            self.output.truncate(end);
        } else {
            let varint = self.output.split_off(end);
            self.output.splice(length, varint);
        }
    }
}

/// Visits what `values.py` does. Methods return `None` if a rule may change something. A prefix ends with its dot.
pub struct Search<'r, 'a, 'py> {
    pub rewrite: &'r mut Rewrite<'a, 'py>,
    pub in_body: bool,
    pub error: PyResult<()>,
}

impl Search<'_, '_, '_> {
    #[inline(always)]
    pub fn steps(&mut self, key: &[u8]) -> Option<Steps> {
        let steps = self.rewrite.steps(key, self.in_body).map_err(|error| self.error = Err(error)).ok()?;
        (key.len() <= MAX_PREFIX && steps[0].action != Action::AskPython).then_some(steps)
    }

    pub fn key(&mut self, key: &[u8]) -> Option<()> {
        only_scrubs(&self.steps(key)?).then_some(())
    }

    /// Checks the key of a member, and returns the prefix of its own members.
    fn member(&mut self, prefix: &[u8], name: &[u8]) -> Option<Vec<u8>> {
        let key = [prefix, name, b"."].concat();
        self.key(&key[..key.len() - 1]).map(|()| key)
    }

    fn value(&mut self, prefix: &[u8], value: Value, depth: usize) -> Option<()> {
        (depth < MAX_DEPTH && (!self.rewrite.settings.scrubs || is_clean(value))).then_some(())?;
        match value {
            Value::Array(array) => for_each(array, |element| self.value(prefix, split_value(element)?, depth + 1)),
            Value::Map(map) => for_each(map, |member| {
                let (name, value) = split_attribute(member)?;
                (!self.rewrite.settings.scrubs || is_clean(Value::String(name))).then_some(())?;
                let prefix = self.member(prefix, name)?;
                self.value(&prefix, value, depth + 1)
            }),
            Value::String(text) | Value::Bytes(text) if self.in_body => self.line(text, depth),
            // In a list, an option names the next item.
            Value::String([b'-', b'-', ..]) => None,
            Value::String(text) if self.rewrite.settings.has_member_rules => self.pairs(text),
            _ => Some(()),
        }
    }

    pub fn line(&mut self, text: &[u8], depth: usize) -> Option<()> {
        // Without branches, this loop is much faster than the searches that it avoids.
        let is_special = |byte: u8| (byte == 0x1B) | (byte == b'\\') | (byte == b'{') | (byte == b'=') | (byte == b'"');
        if !text.iter().fold(false, |has_special, &byte| has_special | is_special(byte)) {
            return Some(());
        }
        if has_color(text) {
            return None;
        }
        if !self.rewrite.settings.has_member_rules {
            return Some(());
        }
        if let Some(start) = find_json(text) {
            let mut parser = Parser::new(&text[start..]);
            self.json(&mut parser, b"", depth + LINE_DEPTH)?;
            return parser.peek().is_none().then_some(());
        }
        self.pairs(text)
    }

    fn json(&mut self, parser: &mut Parser, prefix: &[u8], depth: usize) -> Option<()> {
        (depth < MAX_DEPTH).then_some(())?;
        match parser.peek()? {
            b'{' => parser.object(|parser, name| {
                if prefix.is_empty() && !matches!(parser.peek()?, b'{' | b'[') {
                    self.key(&name)?;
                    return self.json(parser, b"", depth + 1);
                }
                let prefix = self.member(prefix, &name)?;
                self.json(parser, &prefix, depth + 1)
            }),
            b'[' => parser.list(*b"[]", |parser| self.json(parser, prefix, depth + 1)),
            b'"' => self.line(&parser.string()?, depth),
            // Python refuses integers with thousands of digits.
            _ => parser.value().filter(|(text, _)| text.len() <= MAX_PREFIX).map(drop),
        }
    }
}
