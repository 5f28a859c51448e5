//! Validation of the messages that all signals of OTLP share. What passes here also passes protobuf's parser,
//! and what that parser writes passes here.

use crate::attributes::{Attribute, MAX_ITEMS, MAX_VALUE_BYTES, split_short_attribute};
use crate::error::{Error, Result};
use crate::short_texts::is_ascii;
use crate::wire::{Reader, Wire};

/// The levels of messages within a request that protobuf's parser allows.
const MAX_DEPTH: u32 = 100;

/// Validates a request and counts its messages, whose number determines the memory that storing it takes.
#[derive(Default)]
pub struct Validator {
    /// Messages of all types except attribute values.
    pub messages: usize,
    /// Attribute values, and the messages in them.
    pub values: usize,
    /// Values and lists that are stored in part.
    pub shortened: usize,
    /// See repetition.rs.
    pub repeated_bytes: usize,
    /// Those of the current message.
    attributes: usize,
    /// The level of the current message, apart from those within attributes.
    depth: u32,
}

/// A number for each item of a request, up to the last one that is not stored as it is. 0 stands for a valid item.
#[derive(Default)]
pub struct Verdicts {
    pub items: usize,
    pub numbers: Vec<u8>,
}

impl Verdicts {
    #[inline(always)]
    pub fn push(&mut self, number: u8) {
        if number != 0 {
            self.numbers.resize(self.items, 0);
            self.numbers.push(number);
        }
        self.items += 1;
    }
}

impl Validator {
    /// Validates the resources and scopes of a request, and calls `visit` with each serialized span, metric or record.
    pub fn request(&mut self, body: &[u8], mut visit: impl FnMut(&mut Self, &[u8]) -> Result<()>) -> Result<()> {
        let mut reader = Reader::new(body);
        while let Some(field) = reader.field()? {
            if let (1, Wire::Bytes(resource_items)) = field {
                self.resource_items(resource_items, &mut visit)?;
            }
        }
        Ok(())
    }

    /// Counts a message, and calls `visit` with each of its fields.
    #[inline(always)]
    pub fn message<'a>(
        &mut self,
        message: &'a [u8],
        mut visit: impl FnMut(&mut Self, (u32, Wire<'a>)) -> Result<()>,
    ) -> Result<()> {
        self.messages += 1;
        self.depth += 1;
        let outer_attributes = std::mem::take(&mut self.attributes);
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            visit(self, field)?;
        }
        self.shortened += usize::from(self.attributes > MAX_ITEMS);
        self.attributes = outer_attributes;
        self.depth -= 1;
        Ok(())
    }

    #[inline(always)]
    pub fn attribute(&mut self, message: &[u8]) -> Result<()> {
        self.messages += 1;
        self.attributes += 1;
        if split_short_attribute(message).is_some() && is_ascii(message) {
            self.values += 1;
            return Ok(());
        }
        if message.len() > MAX_VALUE_BYTES {
            self.shortened += usize::from(Attribute::read(message)?.value.size() > MAX_VALUE_BYTES);
        }
        self.key_value(message, self.depth + 1)
    }

    pub fn body(&mut self, message: &[u8]) -> Result<()> {
        self.value(message, self.depth + 1)
    }

    fn resource_items(&mut self, message: &[u8], visit: &mut impl FnMut(&mut Self, &[u8]) -> Result<()>) -> Result<()> {
        self.message(message, |validator, field| match field {
            (1, Wire::Bytes(resource)) => validator.resource(resource),
            (2, Wire::Bytes(scope_items)) => validator.message(scope_items, |validator, field| match field {
                (1, Wire::Bytes(scope)) => validator.scope(scope),
                (2, Wire::Bytes(item)) => visit(validator, item),
                (3, Wire::Bytes(schema_url)) => validate_text(schema_url),
                _ => Ok(()),
            }),
            (3, Wire::Bytes(schema_url)) => validate_text(schema_url),
            _ => Ok(()),
        })
    }

    fn resource(&mut self, message: &[u8]) -> Result<()> {
        self.message(message, |validator, field| match field {
            (1, Wire::Bytes(attribute)) => validator.attribute(attribute),
            (3, Wire::Bytes(entity)) => validator.message(entity, |_, field| match field {
                (1..=4, Wire::Bytes(text)) => validate_text(text),
                _ => Ok(()),
            }),
            _ => Ok(()),
        })
    }

    fn scope(&mut self, message: &[u8]) -> Result<()> {
        self.message(message, |validator, field| match field {
            (1 | 2, Wire::Bytes(text)) => validate_text(text),
            (3, Wire::Bytes(attribute)) => validator.attribute(attribute),
            _ => Ok(()),
        })
    }

    #[inline(always)]
    fn key_value(&mut self, message: &[u8], depth: u32) -> Result<()> {
        let mut reader = read_at(message, depth)?;
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Bytes(key)) => validate_text(key)?,
                (2, Wire::Bytes(value)) => self.value(value, depth + 1)?,
                _ => {}
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn value(&mut self, message: &[u8], depth: u32) -> Result<()> {
        self.values += 1;
        let mut reader = read_at(message, depth)?;
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Bytes(text)) => validate_text(text)?,
                (number @ (5 | 6), Wire::Bytes(list)) => self.nested_values(list, number == 6, depth + 1)?,
                _ => {}
            }
        }
        Ok(())
    }

    #[inline(never)]
    fn nested_values(&mut self, message: &[u8], is_map: bool, depth: u32) -> Result<()> {
        self.values += 1;
        let mut reader = read_at(message, depth)?;
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Bytes(entry)) if is_map => {
                    self.values += 1;
                    self.key_value(entry, depth + 1)?;
                }
                (1, Wire::Bytes(element)) => self.value(element, depth + 1)?,
                _ => {}
            }
        }
        Ok(())
    }
}

#[inline(always)]
fn read_at(message: &[u8], depth: u32) -> Result<Reader<'_>> {
    if depth > MAX_DEPTH { Err(Error::Malformed("values are nested too deeply")) } else { Ok(Reader::new(message)) }
}

#[inline(always)]
pub fn validate_text(text: &[u8]) -> Result<()> {
    if is_ascii(text) || std::str::from_utf8(text).is_ok() {
        Ok(())
    } else {
        Err(Error::Malformed("a text is not UTF-8"))
    }
}
