//! The rewriting of log lines that are valid JSON, to the same bytes as in `values.py`.

use std::io::Write;

use pyo3::PyResult;

use super::Rewrite;
use super::actions::{Action, Steps, is_clean, is_impersonal};
use super::values::{LINE_DEPTH, MAX_DEPTH, MAX_PREFIX, Search, find_json, has_color, only_scrubs};
use crate::attributes::Value;
use crate::logs::Parser;

const MAX_REPEATS: usize = 32;

/// Returns whether a text may contain one of the removed values.
pub fn may_repeat(text: &[u8], removed: &[Vec<u8>]) -> bool {
    let occurs = |value: &[u8]| text.windows(value.len()).any(|part| part[0] == value[0] && part == value);
    removed.len() > MAX_REPEATS || removed.iter().any(|value| value.is_empty() || occurs(value))
}

impl Rewrite<'_, '_> {
    /// Remembers a value if `repeats.py` would search messages for it, and the start of each address that it may have.
    pub fn note_removed(&mut self, value: &[u8]) {
        if !(4..=256).contains(&value.len()) {
            return;
        }
        let ipv4 = value.split(|&byte| !byte.is_ascii_digit() && byte != b'.');
        let ipv4 = ipv4.filter(|run| (7..value.len()).contains(&run.len()) && run.contains(&b'.'));
        let ipv6 = value.split(|&byte| !byte.is_ascii_hexdigit() && byte != b':');
        let ipv6 = ipv6.filter_map(|run| run.get(..5).filter(|start| start.ends_with(b":")));
        self.removed.extend([value].into_iter().chain(ipv4).chain(ipv6).map(<[u8]>::to_vec));
    }

    /// Writes a body that is a line of JSON after the rules for its members, and returns whether it could.
    pub fn write_json_body(&mut self, number: u32, line: &[u8], sent: &[u8]) -> PyResult<bool> {
        let (start, hits) = (self.output.len(), self.hits.len());
        let earlier_values = self.removed.len();
        let earlier_location = self.location.clone();
        let (body, text) = (self.open(number, line.len() + 3), self.open(1, line.len()));
        let mut search = Search { rewrite: self, in_body: true, error: Ok(()) };
        let is_written = search.write_line(line).is_some();
        search.error?;
        let is_changed = self.hits.len() > hits;
        let result = if is_changed { &self.output[text.end..] } else { line };
        let removed = self.removed.split_off(earlier_values);
        // In the line, a value with one of these bytes is escaped.
        let is_repeated = may_repeat(result, &removed) || removed.iter().flatten().any(|&byte| needs_escape(byte));
        if !is_written || is_repeated || self.settings.scrubs && !is_clean(Value::String(result)) {
            self.output.truncate(start);
            self.hits.truncate(hits);
            self.location = earlier_location;
            return Ok(false);
        }
        if is_changed {
            self.close(text);
            self.close(body);
        } else {
            self.output.truncate(start);
            self.output.extend_from_slice(sent);
        }
        Ok(true)
    }
}

/// Methods return `None` to leave the line to Python.
impl Search<'_, '_, '_> {
    fn write_line(&mut self, line: &[u8]) -> Option<()> {
        let (prefix, json) = line.split_at(find_json(line).filter(|_| !has_color(line))?);
        let mut parser = Parser::new(json);
        self.rewrite.output.extend_from_slice(prefix);
        self.write_json(&mut parser, &mut Vec::with_capacity(MAX_PREFIX), &Steps::default(), LINE_DEPTH)?;
        let line_breaks = json.iter().rev().take_while(|byte| matches!(byte, b'\r' | b'\n')).count();
        self.rewrite.output.extend_from_slice(&json[json.len() - line_breaks..]);
        parser.peek().is_none().then_some(())
    }

    fn write_json(&mut self, parser: &mut Parser, prefix: &mut Vec<u8>, steps: &Steps, depth: usize) -> Option<()> {
        (depth < MAX_DEPTH).then_some(())?;
        let [first, last] = match parser.peek()? {
            b'{' if only_scrubs(steps) => *b"{}",
            b'{' => return None,
            b'[' => *b"[]",
            _ => return self.write_json_scalar(parser, steps, depth),
        };
        self.rewrite.output.push(first);
        if first == b'{' {
            parser.object(|parser, name| self.write_member(parser, prefix, &name, depth + 1))?;
        } else {
            parser.list([first, last], |parser| {
                self.write_json(parser, prefix, steps, depth + 1).map(|()| self.rewrite.output.push(b','))
            })?;
        }
        if self.rewrite.output.ends_with(b",") {
            self.rewrite.output.pop();
        }
        self.rewrite.output.push(last);
        Some(())
    }

    fn write_member(&mut self, parser: &mut Parser, prefix: &mut Vec<u8>, name: &[u8], depth: usize) -> Option<()> {
        let prefix_length = prefix.len();
        prefix.extend_from_slice(name);
        let mut steps = self.steps(prefix)?;
        if steps[0].drops_by_preset() && starts_with_impersonal(parser.rest())? {
            steps = Steps::default();
        }
        if steps[0].action == Action::Drop {
            self.rewrite.hits.push(steps[0].counter);
            let is_text = parser.peek()? == b'"';
            let value = if is_text { parser.string()? } else { read_short_value(parser)?.into() };
            if steps[0].is_geo {
                is_text.then_some(())?;
                let result = self.rewrite.locate_value(steps[0], Value::String(&value));
                result.map_err(|error| self.error = Err(error)).ok()?;
            }
            if steps[0].masks_repeats {
                (is_text || !value.starts_with(b"[")).then_some(())?;
                self.rewrite.note_removed(&value);
            }
        } else {
            prefix.push(b'.');
            write_string(name, &mut self.rewrite.output);
            self.rewrite.output.push(b':');
            self.write_json(parser, prefix, &steps, depth)?;
            self.rewrite.output.push(b',');
        }
        prefix.truncate(prefix_length);
        Some(())
    }

    fn write_json_scalar(&mut self, parser: &mut Parser, steps: &Steps, depth: usize) -> Option<()> {
        let (text, mut texts);
        let mut value = if parser.peek()? == b'"' {
            text = parser.string()?;
            Value::String(&text)
        } else {
            parse_word(read_short_value(parser)?)?
        };
        let is_readable = !steps.iter().any(|step| matches!(step.action, Action::Mask | Action::Hash));
        if let (Value::String(text), true) = (value, is_readable) {
            self.line(text, depth)?;
        }
        if !only_scrubs(steps) {
            // A member may inherit `scrub` from its object.
            (!is_readable || !self.rewrite.settings.scrubs || is_clean(value)).then_some(())?;
            if steps[0].masks_repeats {
                self.rewrite.note_removed(&value.text());
            }
            texts = Default::default();
            value = self.rewrite.apply(steps, value, &mut texts)?;
        }
        let output = &mut self.rewrite.output;
        match value {
            Value::String(text) => write_string(text, output),
            Value::Int(number) => output.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
            Value::Double(number) => write_float(number, output)?,
            Value::Empty => output.extend_from_slice(b"null"),
            _ => output.extend_from_slice(&value.text()),
        }
        Some(())
    }
}

/// Returns a value as it was sent, unless it is so long that Python may refuse its digits or levels.
fn read_short_value<'a>(parser: &mut Parser<'a>) -> Option<&'a [u8]> {
    let rest = parser.rest();
    parser.value()?;
    Some(&rest[..rest.len() - parser.rest().len()]).filter(|value| value.len() <= MAX_PREFIX)
}

fn starts_with_impersonal(json: &[u8]) -> Option<bool> {
    let mut parser = Parser::new(json);
    match parser.peek()? {
        b'{' | b'[' => Some(false),
        b'"' => Some(is_impersonal(Value::String(&parser.string()?))),
        _ => parse_word(read_short_value(&mut parser)?).map(is_impersonal),
    }
}

fn parse_word(word: &[u8]) -> Option<Value<'static>> {
    match std::str::from_utf8(word).ok()? {
        "null" => Some(Value::Empty),
        word @ ("true" | "false") => Some(Value::Bool(word == "true")),
        word if word.bytes().any(|byte| b".eE".contains(&byte)) => word.parse().ok().map(Value::Double),
        word => word.parse().ok().map(Value::Int),
    }
}

/// Python writes exponents differently, and also rounds a number that is halfway between two texts differently.
fn write_float(number: f64, output: &mut Vec<u8>) -> Option<()> {
    (number == 0.0 || (1e-4..1e16).contains(&number.abs())).then_some(())?;
    write!(output, "{number:?}").ok()?;
    let decimals = output.iter().rev().position(|&byte| byte == b'.')?;
    (number.abs() * (2_u64 << decimals) as f64 % 2.0 != 1.0).then_some(())
}

fn needs_escape(byte: u8) -> bool {
    (byte < b' ') | (byte == b'"') | (byte == b'\\')
}

fn write_string(text: &[u8], output: &mut Vec<u8>) {
    output.push(b'"');
    if text.iter().fold(false, |has_escape, &byte| has_escape | needs_escape(byte)) {
        for &byte in text {
            match b"\"\\\x08\x0C\n\r\t".iter().position(|&known| known == byte) {
                Some(index) => output.extend([b'\\', b"\"\\bfnrt"[index]]),
                None if byte < b' ' => output.extend(format!("\\u{byte:04x}").bytes()),
                None => output.push(byte),
            }
        }
    } else {
        output.extend_from_slice(text);
    }
    output.push(b'"');
}
