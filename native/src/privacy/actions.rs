//! The actions of privacy rules for common values. Functions return `None` to leave a value to Python.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::LazyLock;

use hmac::{Hmac, Mac};
use regex::bytes::Regex;
use sha2::Sha256;

use crate::attributes::Value;
use crate::logs::compile;

const MIN_TOKEN_LENGTH: usize = 20;
const MIN_CARD_DIGITS: usize = 13;

#[derive(Clone, Copy, Default, PartialEq)]
pub enum Action {
    #[default]
    Keep,
    Drop,
    Mask,
    Hash,
    Truncate(u32),
    Bucket,
    IpPrefix,
    Url,
    Scrub,
    AskPython,
}

#[derive(Clone, Copy, Default)]
pub struct Step {
    pub action: Action,
    pub counter: usize,
    pub is_preset: bool,
    /// Whether the value is also masked in the message of its log record. All steps of a value agree.
    pub masks_repeats: bool,
    /// Whether the dropped value is an address to locate. Of several in a message, the lowest `rank` counts.
    pub is_geo: bool,
    pub rank: u32,
}

impl Step {
    pub fn drops_by_preset(self) -> bool {
        self.is_preset && self.action == Action::Drop
    }
}

/// At most `scrub`, the first matching rule, and one of the preset.
pub type Steps = [Step; 3];

impl Action {
    pub fn new(name: &str, length: u32) -> Self {
        match name {
            "keep" => Self::Keep,
            "drop" | "geo" => Self::Drop,
            "mask" => Self::Mask,
            "hash" => Self::Hash,
            "truncate" => Self::Truncate(length),
            "bucket" => Self::Bucket,
            "ip_prefix" => Self::IpPrefix,
            "url" => Self::Url,
            "scrub" => Self::Scrub,
            _ => Self::AskPython,
        }
    }

    /// Returns the result for a scalar. A new string is written to the empty `text`.
    #[inline(always)]
    pub fn apply<'a>(self, value: Value<'a>, hmac: &Hmac<Sha256>, text: &'a mut Vec<u8>) -> Option<Value<'a>> {
        match (self, value) {
            (Self::Drop | Self::AskPython, _) => return None,
            (Self::Keep, _) | (_, Value::Empty) => return Some(value),
            (Self::Scrub, _) => return is_clean(value).then_some(value),
            (Self::Mask, _) => return Some(Value::String(b"***")),
            (Self::Hash, Value::String(data) | Value::Bytes(data)) => hash(hmac, data, text),
            (Self::Hash, Value::Int(_)) => hash(hmac, &value.text(), text),
            (Self::Truncate(length), Value::String(data)) => {
                return Some(Value::String(truncate(data, length as usize)));
            }
            (Self::Truncate(_), Value::Bool(_) | Value::Int(_) | Value::Double(_)) => return Some(value),
            (Self::Bucket, _) => return bucket(value),
            (Self::IpPrefix, Value::String(address)) => ip_prefix(address, text)?,
            (Self::Url, Value::String(url)) => generalize_url(url, text)?,
            _ => return None,
        }
        Some(Value::String(text))
    }
}

/// Returns whether `scrub` certainly leaves a scalar unchanged.
#[inline(always)]
pub fn is_clean(value: Value) -> bool {
    match value {
        Value::String(text) | Value::Bytes(text) => !may_have_secret(text),
        Value::Int(number) => number < 10_i64.pow(MIN_CARD_DIGITS as u32 - 1) || !may_have_secret(&value.text()),
        _ => true,
    }
}

/// Returns whether a value is a flag or a measurement, which the preset does not drop.
pub fn is_impersonal(value: Value) -> bool {
    match value {
        Value::Bool(_) | Value::String(b"true" | b"false") => true,
        Value::Double(number) => number.fract() != 0.0 || number == 0.0,
        _ => false,
    }
}

/// Matches every text that `scrub_text` changes, also JSON whose escapes hide a secret.
pub fn may_have_secret(text: &[u8]) -> bool {
    static SECRET: LazyLock<Regex> = LazyLock::new(|| {
        let card =
            r"(?:\b|\\[a-z]|\\u\w{4})[2-6](?:\d{12,18}|\d{3}[ -]\d{4}[ -]\d{4}[ -]\d{4}|\d{3}[ -]\d{6}[ -]\d{4,5})\b";
        // Python's regular expressions take a long s and two Turkish letters for s and i.
        let scheme = r"(?i:bearer|ba(?:s|\xC5\xBF)(?:i|\xC4[\xB0\xB1])c)[^!-\[\]-~]";
        let secret = r"(?:token|secret|passw(?:or)?d|signature|api[_-]?key)";
        let names = r"key|code|sig|auth|jwt|otp|pass|pwd|ticket|session|sid|sessionid|appid|credential|samlresponse";
        let pair = format!(r#"(?i:{secret}[=']|--[\w-]*{secret}[ "'\\]|[?&#;](?:[\w-]*[_-]|j|phpses)?(?:{names})=)"#);
        let statement = r#"(?i:password(?: =)?|identified(?: with \w+)? by) '|AUTH |(?:^|["\n]|\\n|\d )auth "#;
        let header = r"(?i:cookie|authorization): |PRIVATE KEY--";
        compile(&format!(r"@|%40|eyJ|\\u0(?:0[0-7]|1[37])|{card}|{scheme}|{pair}|{statement}|{header}"))
    });
    !is_plain(text) && has_start_of_secret(text) && SECRET.is_match(text)
}

/// Returns whether a text lacks the digits of a card and the bytes that other secrets and pairs need.
/// Adding is much faster than the searches.
#[inline(always)]
pub fn is_plain(text: &[u8]) -> bool {
    static WEIGHTS: [u8; 256] = {
        let (mut weights, mut byte) = ([0; 256], 0);
        while byte < 256 {
            weights[byte] = match byte as u8 {
                b'0'..=b'9' => 1,
                b'@' | b'%' | b'J' | b'\\' | b'=' | b':' | b',' | ..=b' ' | 0x7F.. => MIN_CARD_DIGITS as u8,
                _ => 0,
            };
            byte += 1;
        }
        weights
    };
    let weight: usize = text.iter().map(|&byte| usize::from(WEIGHTS[usize::from(byte)])).sum();
    weight < MIN_CARD_DIGITS
}

/// Sorts out most prose. Each block is read without branches, so that the compiler uses vector instructions.
fn has_start_of_secret(text: &[u8]) -> bool {
    const BLOCK: usize = 32;
    const WINDOW: usize = BLOCK + 8;
    let has_start = |bytes: &[u8; WINDOW]| {
        (0..BLOCK).fold(0, |has_start, at| {
            let is_digit = |offset: usize| bytes[at + offset].wrapping_sub(b'0') < 10;
            let is_letter = |offset: usize, letter: u8| bytes[at + offset] | 0x20 == letter;
            let byte = bytes[at];
            let is_special = (byte == b'@') | (byte == b'J') | (byte == b'\\') | (byte == b'=') | (byte >= 0x80);
            let is_encoded_at = (byte == b'%') & (bytes[at + 1] == b'4');
            let is_card = is_digit(0) & is_digit(3) & is_digit(5) & is_digit(6) & is_digit(7) & is_digit(8);
            let is_scheme = is_letter(0, b'b') & (is_letter(2, b'a') | is_letter(2, b's'));
            let is_argument = (byte == b'\'') | (byte == b'-') & (bytes[at + 1] == b'-');
            let is_auth = is_letter(0, b'a') & is_letter(1, b'u') & is_letter(3, b'h');
            let is_cookie = is_letter(0, b'k') & (bytes[at + 3] == b':');
            has_start | u8::from(is_special | is_encoded_at | is_card | is_scheme | is_argument | is_auth | is_cookie)
        }) != 0
    };
    (0..text.len()).step_by(BLOCK).any(|start| {
        let (mut window, length) = ([0; WINDOW], WINDOW.min(text.len() - start));
        window[..length].copy_from_slice(&text[start..start + length]);
        has_start(&window)
    })
}

pub fn hash(hmac: &Hmac<Sha256>, data: &[u8], output: &mut Vec<u8>) {
    let digest = hmac.clone().chain_update(data).finalize().into_bytes();
    let halves = digest[..8].iter().flat_map(|byte| [byte >> 4, byte & 15]);
    output.extend(halves.map(|half| b"0123456789abcdef"[usize::from(half)]));
}

fn truncate(text: &[u8], characters: usize) -> &[u8] {
    if text.len() <= characters {
        return text;
    }
    let mut character_starts = (0..text.len()).filter(|&index| text[index] & 0xC0 != 0x80);
    &text[..character_starts.nth(characters).unwrap_or(text.len())]
}

fn bucket(value: Value) -> Option<Value> {
    let step = |first_digit| [0, 1, 2, 2, 2, 5, 5, 5, 5, 5][first_digit];
    match value {
        Value::Int(0) | Value::Bool(_) => Some(value),
        Value::Int(number) => {
            let unit = 10_i64.pow(number.unsigned_abs().ilog10());
            Some(Value::Int(step((number / unit).unsigned_abs() as usize) * unit * number.signum()))
        }
        Value::Double(number) if number.is_normal() => {
            let text = format!("{:e}", number.abs());
            let rounded = format!("{}e{}", step(usize::from(text.as_bytes()[0] - b'0')), text.split_once('e')?.1);
            Some(Value::Double(rounded.parse::<f64>().ok()?.copysign(number)))
        }
        _ => None,
    }
}

fn ip_prefix(text: &[u8], output: &mut Vec<u8>) -> Option<()> {
    match std::str::from_utf8(text).ok()?.parse::<IpAddr>().ok()?.to_canonical() {
        IpAddr::V4(address) => {
            for &octet in &address.octets()[..3] {
                output.extend(itoa::Buffer::new().format(octet).as_bytes());
                output.push(b'.');
            }
            output.extend(b"0/24");
        }
        IpAddr::V6(address) => output.extend(format!("{}/48", Ipv6Addr::from(address.to_bits() >> 80 << 80)).bytes()),
    }
    Some(())
}

fn generalize_url(url: &[u8], output: &mut Vec<u8>) -> Option<()> {
    let before = |text: &[u8], ends: &[u8]| text.iter().position(|byte| ends.contains(byte)).unwrap_or(text.len());
    let mut path = &url[..before(url, b"?#")];
    path.is_ascii().then_some(())?;
    if !path.starts_with(b"/") {
        let rest = path.strip_prefix(b"https://").or(path.strip_prefix(b"http://"))?;
        let (host, rest) = rest.split_at(before(rest, b"/"));
        let (name, port) = host.split_at(before(host, b":"));
        let is_name = name.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(byte));
        (is_name && port.len() != 1 && port.iter().skip(1).all(u8::is_ascii_digit)).then_some(())?;
        output.extend(&path[..path.len() - rest.len()]);
        path = rest;
    }
    for segment in path.split(|&byte| byte == b'/').skip(1) {
        let segment = &segment[..before(segment, b";")];
        output.push(b'/');
        output.extend(if is_id(segment) { b"{id}" } else { segment });
    }
    Some(())
}

fn is_id(segment: &[u8]) -> bool {
    let digits = segment.iter().filter(|byte| byte.is_ascii_digit()).count();
    let is_hexadecimal = || segment.len() >= 8 && segment.iter().all(|&byte| byte.is_ascii_hexdigit() || byte == b'-');
    let has_encoded_at = || segment.windows(3).any(|part| part == b"%40");
    let is_long = segment.len() >= MIN_TOKEN_LENGTH;
    segment.contains(&b'@')
        || digits > 0 && (digits == segment.len() || is_long || is_hexadecimal() || has_encoded_at())
}
