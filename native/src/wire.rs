//! The wire format of protobuf.

use crate::error::{Error, Result};

/// The value of a field. As in protobuf, readers ignore a known field that has another wire type.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Wire<'a> {
    Varint(u64),
    Fixed64(u64),
    Fixed32(u32),
    Bytes(&'a [u8]),
}

const MAX_VARINT_BYTES: usize = 10;
/// Protobuf's parser refuses longer tags and lengths, even if their value is small.
const MAX_VARINT32_BYTES: usize = 5;
const TRUNCATED: Error = Error::Malformed("a field ends after its message");

#[inline(always)]
pub fn write_varint(output: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        output.push(value as u8 | 0x80);
        value >>= 7;
    }
    output.push(value as u8);
}

/// Appends a field with a string, bytes or a message.
pub fn write_field(output: &mut Vec<u8>, number: u32, content: &[u8]) {
    write_varint(output, u64::from(number) << 3 | 2);
    write_varint(output, content.len() as u64);
    output.extend_from_slice(content);
}

/// A position in a serialized message.
pub struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    pub fn new(message: &'a [u8]) -> Self {
        Self(message)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn rest(&self) -> &'a [u8] {
        self.0
    }

    /// Returns the number and value of the next field, or `None` at the end of the message.
    #[inline(always)]
    pub fn field(&mut self) -> Result<Option<(u32, Wire<'a>)>> {
        if self.is_empty() {
            return Ok(None);
        }
        let tag = self.varint32()?;
        let value = match tag & 7 {
            0 => Wire::Varint(self.varint()?),
            1 => Wire::Fixed64(u64::from_le_bytes(self.array()?)),
            2 => Wire::Bytes(self.delimited()?),
            5 => Wire::Fixed32(u32::from_le_bytes(self.array()?)),
            _ => return Err(Error::Malformed("a field has an unsupported wire type")),
        };
        match tag >> 3 {
            0 => Err(Error::Malformed("a field has the number 0")),
            number => Ok(Some((number, value))),
        }
    }

    /// Returns bytes that are preceded by their length.
    #[inline(always)]
    pub fn delimited(&mut self) -> Result<&'a [u8]> {
        let length = self.varint32()?;
        let (bytes, rest) = self.0.split_at_checked(length as usize).ok_or(TRUNCATED)?;
        self.0 = rest;
        Ok(bytes)
    }

    #[inline(always)]
    pub fn varint(&mut self) -> Result<u64> {
        self.limited_varint(MAX_VARINT_BYTES)
    }

    #[inline(always)]
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(TRUNCATED)?;
        self.0 = rest;
        Ok(*bytes)
    }

    #[inline(always)]
    fn varint32(&mut self) -> Result<u32> {
        let value = self.limited_varint(MAX_VARINT32_BYTES)?;
        u32::try_from(value).map_err(|_| Error::Malformed("a tag or length has more than 32 bits"))
    }

    #[inline(always)]
    fn limited_varint(&mut self, max_bytes: usize) -> Result<u64> {
        if let [byte @ ..0x80, rest @ ..] = self.0 {
            self.0 = rest;
            return Ok(u64::from(*byte));
        }
        let mut value = 0;
        for (index, &byte) in self.0.iter().take(max_bytes).enumerate() {
            value |= u64::from(byte & 0x7F) << (7 * index);
            if byte < 0x80 {
                self.0 = &self.0[index + 1..];
                return Ok(value);
            }
        }
        Err(Error::Malformed("a variable-length integer does not end"))
    }
}
