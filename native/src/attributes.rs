//! Attributes of OTLP, and the form in which they are stored: a map of strings, and one letter for each type.

use std::borrow::Cow;

use base64::prelude::{BASE64_STANDARD, Engine};

use crate::error::{Error, Result};
use crate::short_texts::is_equal;
use crate::shortening::{shorten_list, shorten_text};
use crate::wire::{Reader, Wire};

/// Further attributes, events and links of a list count as dropped.
pub const MAX_ITEMS: usize = 1024;
/// Larger values are shortened. A megabyte of text still fits with the structure of a list, or the escapes of JSON.
pub const MAX_VALUE_BYTES: usize = 2 << 20;

/// An `AnyValue`. Arrays and maps stay serialized.
#[derive(Clone, Copy, Default, PartialEq)]
pub enum Value<'a> {
    #[default]
    Empty,
    String(&'a [u8]),
    Bool(bool),
    Int(i64),
    Double(f64),
    Array(&'a [u8]),
    Map(&'a [u8]),
    Bytes(&'a [u8]),
}

impl<'a> Value<'a> {
    pub fn read(message: &'a [u8]) -> Result<Self> {
        let mut value = Self::Empty;
        value.merge(message)?;
        Ok(value)
    }

    /// Reads a serialized `AnyValue`. A message without a value leaves this one unchanged, as in protobuf.
    #[inline(always)]
    pub fn merge(&mut self, message: &'a [u8]) -> Result<()> {
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            *self = match (field, *self) {
                ((1, Wire::Bytes(text)), _) => Self::String(text),
                ((2, Wire::Varint(number)), _) => Self::Bool(number != 0),
                ((3, Wire::Varint(number)), _) => Self::Int(number as i64),
                ((4, Wire::Fixed64(bits)), _) => Self::Double(f64::from_bits(bits)),
                ((5, Wire::Bytes(_)), Self::Array(_)) | ((6, Wire::Bytes(_)), Self::Map(_)) => {
                    return Err(Error::Malformed("an array or a map is divided into several fields"));
                }
                ((5, Wire::Bytes(array)), _) => Self::Array(array),
                ((6, Wire::Bytes(map)), _) => Self::Map(map),
                ((7, Wire::Bytes(bytes)), _) => Self::Bytes(bytes),
                // An index into the string table of a profile. OTLP defines it as empty in other signals.
                ((8, Wire::Varint(_)), _) => Self::Empty,
                _ => continue,
            };
        }
        Ok(())
    }

    /// Returns the number of the field of `AnyValue` that is set, or 0.
    pub fn field_number(self) -> u8 {
        match self {
            Self::Empty => 0,
            Self::String(_) => 1,
            Self::Bool(_) => 2,
            Self::Int(_) => 3,
            Self::Double(_) => 4,
            Self::Array(_) => 5,
            Self::Map(_) => 6,
            Self::Bytes(_) => 7,
        }
    }

    pub fn type_letter(self) -> u8 {
        b"nsbidakx"[usize::from(self.field_number())]
    }

    pub fn is_nested(self) -> bool {
        matches!(self, Self::Array(_) | Self::Map(_))
    }

    /// Returns the length of a string, of bytes, or of a serialized array or map, and otherwise 0.
    pub fn size(self) -> usize {
        match self {
            Self::String(bytes) | Self::Array(bytes) | Self::Map(bytes) | Self::Bytes(bytes) => bytes.len(),
            _ => 0,
        }
    }

    /// Returns whether a string, or one of an array, contains a text.
    pub fn contains(self, text: &[u8]) -> bool {
        matches!(self, Self::String(bytes) | Self::Array(bytes) if memchr::memmem::find(bytes, text).is_some())
    }

    /// Returns the text that is stored for this value.
    #[inline]
    pub fn text(self) -> Cow<'a, [u8]> {
        match self {
            Self::String(text) if text.len() <= MAX_VALUE_BYTES => text.into(),
            Self::String(text) => shorten_text(text, MAX_VALUE_BYTES),
            Self::Empty => b"".into(),
            Self::Bool(true) => b"true".into(),
            Self::Bool(false) => b"false".into(),
            Self::Int(number) => itoa::Buffer::new().format(number).as_bytes().to_vec().into(),
            Self::Double(number) => format_double(number).into_bytes().into(),
            Self::Array(list) => to_base64(&shorten_list(list, false, MAX_VALUE_BYTES)),
            Self::Map(list) => to_base64(&shorten_list(list, true, MAX_VALUE_BYTES)),
            Self::Bytes(bytes) => to_base64(&shorten_text(bytes, MAX_VALUE_BYTES)),
        }
    }
}

fn to_base64<'a>(bytes: &[u8]) -> Cow<'a, [u8]> {
    BASE64_STANDARD.encode(bytes).into_bytes().into()
}

/// Formats a number like ClickHouse's `toString`: with the fewest digits that identify it.
fn format_double(number: f64) -> String {
    if number.is_nan() {
        "nan".into()
    } else if number == 0.0 || (1e-6..1e21).contains(&number.abs()) {
        format!("{number}")
    } else {
        format!("{number:e}")
    }
}

#[derive(Clone, Copy, Default)]
pub struct Attribute<'a> {
    pub key: &'a [u8],
    pub value: Value<'a>,
}

impl<'a> Attribute<'a> {
    #[inline(always)]
    pub fn read(message: &'a [u8]) -> Result<Self> {
        if let Some((key, text)) = split_short_attribute(message) {
            return Ok(Self { key, value: Value::String(text) });
        }
        let mut attribute = Self::default();
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Bytes(key)) => attribute.key = key,
                (2, Wire::Bytes(value)) => attribute.value.merge(value)?,
                _ => {}
            }
        }
        Ok(attribute)
    }
}

/// Returns key and value of the usual `KeyValue`: these two fields in this order, and a string of at most 125 bytes.
#[inline(always)]
pub fn split_short_attribute(message: &[u8]) -> Option<(&[u8], &[u8])> {
    let [0x0A, key_length @ ..0x80, rest @ ..] = message else { return None };
    match rest.split_at_checked(usize::from(*key_length))? {
        (key, [0x12, value_length @ ..0x80, 0x0A, text_length, text @ ..])
            if usize::from(*text_length) == text.len() && usize::from(*value_length) == text.len() + 2 =>
        {
            Some((key, text))
        }
        _ => None,
    }
}

/// The attributes of a resource, scope, span, event or link. A key may occur several times.
#[derive(Default)]
pub struct Attributes<'a> {
    pub all: Vec<Attribute<'a>>,
    /// The number that the sender reports as dropped.
    pub reported_dropped: u32,
    /// The `key_bit` of all keys. It ends most searches for a missing key at once.
    key_bits: u64,
}

impl<'a> Attributes<'a> {
    /// Reads a serialized `KeyValue`.
    #[inline(always)]
    pub fn push(&mut self, message: &'a [u8]) -> Result<()> {
        let attribute = Attribute::read(message)?;
        self.key_bits |= key_bit(attribute.key);
        self.all.push(attribute);
        Ok(())
    }

    /// Returns an empty list with the memory of this one.
    pub fn cleared(mut self) -> Self {
        self.all.clear();
        Self { all: self.all, ..Self::default() }
    }

    pub fn stored(&self) -> &[Attribute<'a>] {
        stored(&self.all)
    }

    pub fn dropped(&self) -> u32 {
        dropped(&self.all, self.reported_dropped)
    }

    pub fn is_truncated(&self) -> bool {
        self.all.len() > MAX_ITEMS || self.all.iter().any(|attribute| attribute.value.size() > MAX_VALUE_BYTES)
    }

    /// Returns the first text that is not empty among the stored values of some keys.
    #[inline]
    pub fn first_text(&self, keys: &[&str]) -> Option<Cow<'a, [u8]>> {
        self.first_value(keys).map(Value::text)
    }

    /// Returns the value whose text `first_text` returns. That of a number needs memory.
    #[inline(always)]
    pub fn first_value(&self, keys: &[&str]) -> Option<Value<'a>> {
        for key in keys.iter().map(|key| key.as_bytes()) {
            if self.key_bits & key_bit(key) != 0
                && let Some(value) = self.value(key)
            {
                return Some(value);
            }
        }
        None
    }

    fn value(&self, key: &[u8]) -> Option<Value<'a>> {
        let value = self.stored().iter().find(|attribute| is_equal(attribute.key, key))?.value;
        let has_text = matches!(value, Value::Int(_)) || !value.text().is_empty();
        has_text.then_some(value)
    }
}

impl<'a> FromIterator<Attribute<'a>> for Attributes<'a> {
    fn from_iter<T: IntoIterator<Item = Attribute<'a>>>(items: T) -> Self {
        let all = Vec::from_iter(items);
        Self { key_bits: all.iter().fold(0, |bits, item| bits | key_bit(item.key)), all, reported_dropped: 0 }
    }
}

#[inline]
fn key_bit(key: &[u8]) -> u64 {
    // Most keys have similar lengths, so these alone would set the same few bits.
    1 << ((3 * key.len() + usize::from(key.last().copied().unwrap_or_default())) % 64)
}

/// Returns the attributes, events or links of a list that are stored.
pub fn stored<T>(items: &[T]) -> &[T] {
    &items[..items.len().min(MAX_ITEMS)]
}

/// Returns how many attributes, events or links of a list were dropped, by the sender or because of `MAX_ITEMS`.
pub fn dropped<T>(items: &[T], reported: u32) -> u32 {
    reported.wrapping_add(items.len().saturating_sub(MAX_ITEMS) as u32)
}
