//! Repeated numbers. They stay in protobuf's packed encoding, which needs no memory and is what libraries send.

use std::borrow::Cow;

use crate::error::{Error, Result};
use crate::wire::{Reader, Wire};

/// A repeated field of the type `fixed64` or `double`.
#[derive(Default)]
pub struct FixedList<'a>(Cow<'a, [u8]>);

impl<'a> FixedList<'a> {
    pub fn read(&mut self, field: Wire<'a>) -> Result<()> {
        match field {
            Wire::Bytes(bytes) if bytes.len() % 8 != 0 => return Err(Error::Malformed("a list ends within a number")),
            Wire::Bytes(bytes) => append(&mut self.0, bytes),
            Wire::Fixed64(number) => self.0.to_mut().extend(number.to_le_bytes()),
            _ => {}
        }
        Ok(())
    }

    pub fn len(&self) -> usize {
        self.0.len() / 8
    }

    pub fn iter(&self) -> impl Iterator<Item = u64> + Clone {
        fixed_numbers(&self.0)
    }
}

/// A repeated field of the type `uint64`.
#[derive(Default)]
pub struct VarintList<'a>(Cow<'a, [u8]>);

impl<'a> VarintList<'a> {
    pub fn read(&mut self, field: Wire<'a>) -> Result<()> {
        match field {
            Wire::Bytes(bytes) => {
                let mut reader = Reader::new(bytes);
                while !reader.is_empty() {
                    reader.varint()?;
                }
                append(&mut self.0, bytes);
            }
            Wire::Varint(number) => {
                // Any number may take all ten bytes of the longest encoding.
                self.0.to_mut().extend((0..9).map(|index| (number >> (7 * index)) as u8 | 0x80));
                self.0.to_mut().push((number >> 63) as u8);
            }
            _ => {}
        }
        Ok(())
    }

    pub fn len(&self) -> usize {
        self.0.iter().filter(|&&byte| byte < 0x80).count()
    }

    pub fn iter(&self) -> impl Iterator<Item = u64> {
        let mut reader = Reader::new(&self.0);
        std::iter::from_fn(move || reader.varint().ok())
    }
}

/// Returns the little-endian numbers of eight bytes each.
pub fn fixed_numbers(bytes: &[u8]) -> impl Iterator<Item = u64> + Clone {
    bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes)
}

fn append<'a>(list: &mut Cow<'a, [u8]>, bytes: &'a [u8]) {
    if list.is_empty() {
        *list = bytes.into();
    } else {
        list.to_mut().extend_from_slice(bytes);
    }
}
