//! ClickHouse's format `Native`, in which a block has the values of one column after those of another.

use std::borrow::Cow;
use std::hash::Hash;

use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};

use crate::attributes::Attributes;

pub const TEXT: &str = "LowCardinality(String)";
pub const ATTRIBUTES: &str = "Map(LowCardinality(String), String)";
pub const SECONDS: &str = "DateTime('UTC')";
pub const MILLISECONDS: &str = "DateTime64(3, 'UTC')";
pub const NANOSECONDS: &str = "DateTime64(9, 'UTC')";

const DICTIONARY_VERSION: u64 = 1;
/// Flags that say that the keys of a dictionary follow, and replace earlier ones.
const NEW_DICTIONARY: u64 = 1 << 9 | 1 << 10;

/// A value with a fixed size.
pub trait Fixed: Copy {
    fn write(self, output: &mut Vec<u8>);
}

macro_rules! implement_fixed {
    ($($number:ty),*) => {$(
        impl Fixed for $number {
            fn write(self, output: &mut Vec<u8>) {
                output.extend_from_slice(&self.to_le_bytes());
            }
        }
    )*};
}
implement_fixed!(u8, u16, u32, u64, i16, i32, i64, f64);

impl Fixed for bool {
    fn write(self, output: &mut Vec<u8>) {
        output.push(u8::from(self));
    }
}

impl<const N: usize> Fixed for [u8; N] {
    fn write(self, output: &mut Vec<u8>) {
        output.extend_from_slice(&self);
    }
}

/// The rows that one insert adds to a table.
///
/// `column` starts a column, and the other methods append its values. A column of tuples has the values of one member
/// after those of another. A column of arrays or maps has its `offsets`, and then the elements of all rows.
pub struct Block {
    pub table: &'static str,
    pub rows: usize,
    columns: usize,
    data: Vec<u8>,
}

impl Block {
    pub fn new(table: &'static str, rows: usize) -> Self {
        Self { table, rows, columns: 0, data: Vec::new() }
    }

    /// Reserves memory for the expected size in bytes, so that a large block is not copied while it grows.
    pub fn reserve(&mut self, size: usize) {
        self.data.reserve(size);
    }

    /// Returns the two parts of the encoded block.
    pub fn finish(self) -> [Vec<u8>; 2] {
        let mut header = Vec::new();
        write_varint(&mut header, self.columns);
        write_varint(&mut header, self.rows);
        [header, self.data]
    }

    pub fn column(&mut self, name: &str, data_type: &str) -> &mut Self {
        self.columns += 1;
        self.strings([name, data_type]).fixed(data_type.matches("LowCardinality").map(|_| DICTIONARY_VERSION))
    }

    pub fn fixed(&mut self, values: impl IntoIterator<Item = impl Fixed>) -> &mut Self {
        values.into_iter().for_each(|value| value.write(&mut self.data));
        self
    }

    pub fn strings(&mut self, values: impl IntoIterator<Item = impl AsRef<[u8]>>) -> &mut Self {
        values.into_iter().for_each(|value| {
            write_varint(&mut self.data, value.as_ref().len());
            self.data.extend_from_slice(value.as_ref());
        });
        self
    }

    pub fn offsets(&mut self, lengths: impl IntoIterator<Item = usize>) -> &mut Self {
        self.fixed(lengths.into_iter().scan(0, |end, length| {
            *end += length as u64;
            Some(*end)
        }))
    }

    /// Appends values of the type `LowCardinality(String)`: a dictionary, and an index into it for each value.
    pub fn dictionary<'a>(&mut self, values: impl IntoIterator<Item = &'a [u8]>) -> &mut Self {
        let mut dictionary = Dictionary::default();
        values.into_iter().for_each(|value| dictionary.push(value));
        dictionary.write(self)
    }

    /// Appends values of the type `ATTRIBUTES`.
    pub fn attributes<'a>(&mut self, rows: impl Iterator<Item = &'a Attributes<'a>> + Clone) -> &mut Self {
        let attributes = rows.clone().flat_map(Attributes::stored);
        self.offsets(rows.map(|row| row.stored().len()))
            .dictionary(attributes.clone().map(|attribute| attribute.key))
            .strings(attributes.map(|attribute| attribute.value.text()))
    }

    /// Appends the letters for the types of attributes, as values of the type `LowCardinality(String)`.
    pub fn attribute_types<'a>(&mut self, rows: impl Iterator<Item = &'a Attributes<'a>>) -> &mut Self {
        let mut dictionary = Dictionary::default();
        let mut letters = Vec::new();
        for row in rows {
            letters.clear();
            letters.extend(row.stored().iter().map(|attribute| attribute.value.type_letter()));
            dictionary.push_copy(&letters);
        }
        dictionary.write(self)
    }
}

#[derive(Default)]
struct Dictionary<'a> {
    keys: IndexSet<Cow<'a, [u8]>, RandomState>,
    indexes: Vec<u32>,
    /// The indexes of recent values by their address, so that a long text that many rows share is hashed once.
    long_values: foldhash::HashMap<(*const u8, usize), u32>,
}

impl<'a> Dictionary<'a> {
    const LONG_BYTES: usize = 256;

    #[inline]
    fn push(&mut self, value: &'a [u8]) {
        let index = if value.len() < Self::LONG_BYTES {
            self.find(value).unwrap_or_else(|| self.keys.insert_full(value.into()).0 as u32)
        } else {
            let address = (value.as_ptr(), value.len());
            *self.long_values.entry(address).or_insert_with(|| self.keys.insert_full(value.into()).0 as u32)
        };
        self.indexes.push(index);
    }

    fn push_copy(&mut self, value: &[u8]) {
        let index = self.find(value).unwrap_or_else(|| self.keys.insert_full(value.to_vec().into()).0 as u32);
        self.indexes.push(index);
    }

    #[inline]
    fn find(&self, value: &[u8]) -> Option<u32> {
        // Most values equal the previous one. Keys of attributes mostly follow each other as they did the first time.
        let previous = *self.indexes.last()?;
        let is_at = |index: &u32| self.keys.get_index(*index as usize).is_some_and(|key| **key == *value);
        [previous, previous + 1].into_iter().find(is_at).or_else(|| Some(self.keys.get_index_of(value)? as u32))
    }

    fn write(self, block: &mut Block) -> &mut Block {
        if self.indexes.is_empty() {
            return block;
        }
        let width = u64::from(self.keys.len() > 1 << 8) + u64::from(self.keys.len() > 1 << 16);
        block.fixed([NEW_DICTIONARY | width, self.keys.len() as u64]).strings(&self.keys);
        block.fixed([self.indexes.len() as u64]);
        let indexes = self.indexes.into_iter();
        match width {
            0 => block.fixed(indexes.map(|index| index as u8)),
            1 => block.fixed(indexes.map(|index| index as u16)),
            _ => block.fixed(indexes),
        }
    }
}

fn write_varint(output: &mut Vec<u8>, mut value: usize) {
    while value >= 0x80 {
        output.push(value as u8 | 0x80);
        value >>= 7;
    }
    output.push(value as u8);
}

/// Groups items by a key, and returns the groups in the order of their keys. No group is empty.
pub fn group_by<K: Hash + Ord, T>(items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> Vec<(K, Vec<T>)> {
    let mut groups = IndexMap::<K, Vec<T>, RandomState>::default();
    for item in items {
        groups.entry(key(&item)).or_default().push(item);
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_unstable_by(|left, right| left.0.cmp(&right.0));
    groups
}
