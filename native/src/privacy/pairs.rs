//! The search for the keys of pairs in a text. It visits the same names as `pairs.py`, which changes their values.

use super::values::{Search, only_scrubs};

const MAX_PARENT_LENGTH: usize = 128;

/// Without branches, this loop is much faster than the search that it avoids.
#[inline(always)]
pub fn may_have_pairs(text: &[u8]) -> bool {
    text.iter().fold(false, |has_pairs, &byte| has_pairs | (byte == b'=') | (byte == b':'))
}

impl Search<'_, '_, '_> {
    /// Returns `None` if a rule may change the value of a pair.
    pub fn pairs(&mut self, text: &[u8]) -> Option<()> {
        let covers_queries = !self.in_body || text.starts_with(b"/") || text.starts_with(b"http");
        let (mut parents, mut name) = (Vec::<Vec<u8>>::new(), Vec::new());
        for (at, &byte) in text.iter().enumerate() {
            match byte {
                b'{' => parents.push(if name.len() <= MAX_PARENT_LENGTH { name.clone() } else { Vec::new() }),
                b'}' => name = parents.pop().unwrap_or_default(),
                b'?' if covers_queries && text.get(at + 1).is_some_and(is_key_byte) => self.key(b"url.query")?,
                b'=' | b':' => {
                    let Some(key) = find_key(text, at, !parents.is_empty()) else { continue };
                    name.clear();
                    if let Some(parent) = parents.last().filter(|parent| !parent.is_empty()) {
                        name.extend(parent.iter().chain(b"."));
                    }
                    name.extend_from_slice(key);
                    self.pair(key, &text[at + 1..])?;
                    if name.len() > key.len() {
                        self.pair(&name, &text[at + 1..])?;
                    }
                }
                _ => {}
            }
        }
        Some(())
    }

    fn pair(&mut self, name: &[u8], rest: &[u8]) -> Option<()> {
        let steps = self.steps(name)?;
        let keeps_placeholders = !self.in_body || steps[0].drops_by_preset();
        (only_scrubs(&steps) || keeps_placeholders && starts_with_placeholder(rest)).then_some(())
    }
}

fn is_key_byte(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_.@-".contains(byte)
}

fn trim_end(text: &[u8], is_trimmed: impl Fn(&u8) -> bool) -> &[u8] {
    &text[..text.iter().rposition(|byte| !is_trimmed(byte)).map_or(0, |last| last + 1)]
}

/// Returns the key before the `=` or `:` at a position.
fn find_key(text: &[u8], at: usize, in_braces: bool) -> Option<&[u8]> {
    (*text.get(at + 1)? != text[at]).then_some(())?;
    let quoted = trim_end(&text[..at], |&byte| byte == b' ');
    let unquoted = match quoted {
        [rest @ .., b'"' | b'\'' | b'`' | b']'] => trim_end(rest, |&byte| byte == b'\\'),
        _ => quoted,
    };
    let before = trim_end(unquoted, is_key_byte);
    let mut key = &unquoted[before.len()..];
    let is_json = before.ends_with(b"\"") && quoted.ends_with(b"\"");
    let is_field = in_braces && !key.iter().any(u8::is_ascii_digit);
    (!key.is_empty() && (text[at] == b'=' || is_json || is_field)).then_some(())?;
    if before.ends_with(b"\\") && b"nrt".contains(&key[0]) {
        key = &key[1..];
    }
    Some(key.strip_prefix(b"--").unwrap_or(key))
}

/// Recognizes the usual parameters of SQL, so that most statements need no Python.
fn starts_with_placeholder(text: &[u8]) -> bool {
    match text.strip_prefix(b" ").unwrap_or(text) {
        [b'?', rest @ ..] | [b'%', b's', rest @ ..] | [b'$', b'1'..=b'9', rest @ ..] => {
            rest.first().is_none_or(|byte| b" \n,;)".contains(byte))
        }
        _ => false,
    }
}
