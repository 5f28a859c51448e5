//! What the text of a log record shows: its shape, ids and stack traces.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};

use super::body::Text;

/// The pattern for a text in double quotes.
pub const QUOTED: &str = r#""(?:[^"\\\n]|\\[^\n])*""#;
/// The stack traces of Python, Go and Ruby. Java, JavaScript and .NET start each frame with `at`.
const STACKS: &str = r"Traceback \(most recent call last\):\r?\n|\n\t[^\n]*\.go:\d|\n[ \t]*(?:from )?\S+:\d+:in [`']";
/// States are built on demand. With the default, lines in very many formats would evict those of headers.
const MAX_AUTOMATON_BYTES: usize = 16 << 20;
const SHAPE_BYTES: usize = 512;

const SEPARATOR: u8 = 1;
const VARIABLE: u8 = 2;
static CLASSES: [u8; 256] = {
    const fn set(mut classes: [u8; 256], bytes: &[u8], class: u8) -> [u8; 256] {
        let [byte, rest @ ..] = bytes else { return classes };
        classes[*byte as usize] = class;
        set(classes, rest, class)
    }
    set(set([0; 256], b" \t\r\x0B\x0C=,;:()[]{}<>\"'|", SEPARATOR), b"0123456789/@\\", VARIABLE)
};

/// Hashes the words of the first line, with `*` for variable words. Equal neighbours count once.
pub fn shape(body: &[u8]) -> u64 {
    let mut line = &body[..body.len().min(SHAPE_BYTES)];
    // Most bodies have one line, and `contains` is several times as fast as `split`.
    if line.contains(&b'\n') {
        line = line.split(|&byte| byte == b'\n').next().unwrap_or_default();
    }
    let (mut words, mut length, mut previous) = ([b' '; SHAPE_BYTES], 0, &b""[..]);
    for word in line.split(|&byte| CLASSES[usize::from(byte)] == SEPARATOR).filter(|word| !word.is_empty()) {
        let word = if word.iter().any(|&byte| CLASSES[usize::from(byte)] == VARIABLE) { b"*" } else { word };
        if word != previous {
            words[length..][..word.len()].copy_from_slice(word);
            length += word.len() + 1;
        }
        previous = word;
    }
    naive_cityhash::cityhash64(&words[..length.saturating_sub(1)])
}

/// Compiles a pattern for bytes, in which `\w`, `\d` and `\b` know only ASCII, as in ClickHouse.
pub fn compile(pattern: &str) -> Regex {
    RegexBuilder::new(pattern)
        .unicode(false)
        .dfa_size_limit(MAX_AUTOMATON_BYTES)
        .build()
        .expect("the patterns are constants")
}

/// Removes the escape sequences for colors and the cursor, also where JSON has escaped them, and those for links.
pub fn without_colors(text: Text) -> Text {
    static COLOR: LazyLock<Regex> = LazyLock::new(|| {
        compile(r"(?:\x1b|\\+u001[bB])(?:\[[0-9;:?]*[A-Za-z]|\(B)|\x1b\]8;[^\x1b\x07]*(?:\x07|\x1b\\)")
    });
    if !text.contains(&0x1B) && !text.contains(&b'\\') {
        return text;
    }
    match COLOR.replace_all(&text, b"") {
        Text::Owned(plain) => plain.into(),
        Text::Borrowed(_) => text,
    }
}

/// Returns the first id after `NAME_id=` or `NAMEId=` in a text.
pub fn find_id<const N: usize>(body: &[u8], name: &[u8]) -> Option<[u8; N]> {
    if !body.contains(&b'=') {
        return None;
    }
    (0..body.len()).filter(|&index| body[index] == b'=').find_map(|index| {
        let [key @ .., b'i' | b'I', b'd' | b'D'] = &body[..index] else { return None };
        let value = &body[index + 1..];
        let (digits, rest) = value.strip_prefix(b"\"").unwrap_or(value).split_at_checked(2 * N)?;
        let is_id = key.strip_suffix(b"_").unwrap_or(key).ends_with(name)
            && !rest.first().is_some_and(|&byte| is_word_byte(byte));
        is_id.then(|| parse_id(digits))?
    })
}

pub fn parse_id<const N: usize>(digits: &[u8]) -> Option<[u8; N]> {
    let digit = |index: usize| char::from(digits[index]).to_digit(16).map(|value| value as u8);
    let mut id = (digits.len() == 2 * N).then_some([0; N])?;
    for (index, byte) in id.iter_mut().enumerate() {
        *byte = digit(2 * index)? << 4 | digit(2 * index + 1)?;
    }
    Some(id)
}

/// Returns whether a text may have a stack trace. The page Errors also requires the type of an exception.
pub fn has_stack(text: &[u8]) -> bool {
    static STACK: LazyLock<Regex> = LazyLock::new(|| compile(&format!(r"{STACKS}|\n[ \t]+at [^\n]*[(/]")));
    text.contains(&b'\n') && STACK.is_match(text)
}

/// Returns the level of a text that has a stack trace.
pub fn level_of_stack(text: &[u8]) -> Option<&[u8]> {
    // A call or a position must follow `at`, so that `at the warehouse (Berlin)` is no frame.
    static STACK: LazyLock<Regex> =
        LazyLock::new(|| compile(&format!(r"{STACKS}|\n[ \t]+at (?:\S+\(|[^\n]*[a-z>]:\d+:\d)")));
    if !text.contains(&b'\n') || !STACK.is_match(text) {
        return None;
    }
    // Go's other crashes start with `panic:`, which is a level already.
    Some(if text.starts_with(b"fatal error: ") { b"fatal" } else { b"error" })
}

fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}
