//! ClickHouse's format `Native`, in which a block has the values of one column after those of another.

use std::hash::Hash;

use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};

use crate::attributes::{Attributes, MAX_VALUE_BYTES, Value};
use crate::short_texts::is_equal;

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
    /// One for each call that appends values.
    streams: Vec<Stream>,
    position: usize,
}

#[derive(Default)]
struct Stream {
    data: Vec<u8>,
    last_offset: u64,
    dictionary: Dictionary,
}

impl Block {
    pub fn new(table: &'static str, rows: usize) -> Self {
        Self { table, rows, columns: 0, streams: Vec::new(), position: 0 }
    }

    /// Starts again at the first column. The same calls as before must follow, with the values of the new rows.
    pub fn add_rows(&mut self, rows: usize) {
        self.rows += rows;
        self.position = 0;
    }

    /// Returns the parts of the encoded block.
    pub fn finish(self) -> Vec<Vec<u8>> {
        let mut header = Vec::new();
        write_varint(&mut header, self.columns);
        write_varint(&mut header, self.rows);
        let streams = self.streams.into_iter().flat_map(|stream| [stream.data, stream.dictionary.encode()]);
        [header].into_iter().chain(streams).collect()
    }

    pub fn column(&mut self, name: &str, data_type: &str) -> &mut Self {
        let header = &mut self.next_stream().data;
        if header.is_empty() {
            write_string(header, name.as_bytes());
            write_string(header, data_type.as_bytes());
            data_type.matches("LowCardinality").for_each(|_| DICTIONARY_VERSION.write(header));
            self.columns += 1;
        }
        self
    }

    pub fn fixed(&mut self, values: impl IntoIterator<Item = impl Fixed>) -> &mut Self {
        let data = &mut self.next_stream().data;
        values.into_iter().for_each(|value| value.write(data));
        self
    }

    /// Appends values of a `Nullable` type: a byte for each that says whether it is null, and then the values.
    pub fn nullable<T: Fixed + Default>(&mut self, values: impl Iterator<Item = Option<T>> + Clone) -> &mut Self {
        self.fixed(values.clone().map(|value| value.is_none())).fixed(values.map(Option::unwrap_or_default))
    }

    pub fn strings(&mut self, values: impl IntoIterator<Item = impl AsRef<[u8]>>) -> &mut Self {
        let data = &mut self.next_stream().data;
        values.into_iter().for_each(|value| write_string(data, value.as_ref()));
        self
    }

    pub fn offsets(&mut self, lengths: impl IntoIterator<Item = usize>) -> &mut Self {
        let stream = self.next_stream();
        for length in lengths {
            stream.last_offset += length as u64;
            stream.last_offset.write(&mut stream.data);
        }
        self
    }

    /// Appends values of the type `LowCardinality(String)`.
    pub fn dictionary(&mut self, values: impl IntoIterator<Item = impl AsRef<[u8]>>) -> &mut Self {
        let dictionary = &mut self.next_stream().dictionary;
        values.into_iter().for_each(|value| dictionary.push(value.as_ref()));
        self
    }

    /// Appends values of the type `ATTRIBUTES`.
    pub fn attributes<'a>(&mut self, rows: impl Iterator<Item = &'a Attributes<'a>> + Clone) -> &mut Self {
        let attributes = rows.clone().flat_map(Attributes::stored);
        self.offsets(rows.map(|row| row.stored().len())).dictionary(attributes.clone().map(|attribute| attribute.key));
        let data = &mut self.next_stream().data;
        attributes.for_each(|attribute| write_text(data, attribute.value));
        self
    }

    /// Appends the letters for the types of attributes, as values of the type `LowCardinality(String)`.
    pub fn attribute_types<'a>(&mut self, rows: impl Iterator<Item = &'a Attributes<'a>>) -> &mut Self {
        let dictionary = &mut self.next_stream().dictionary;
        let mut letters = Vec::new();
        for row in rows {
            letters.clear();
            letters.extend(row.stored().iter().map(|attribute| attribute.value.type_letter()));
            dictionary.push(&letters);
        }
        self
    }

    fn next_stream(&mut self) -> &mut Stream {
        if self.position == self.streams.len() {
            self.streams.push(Stream::default());
        }
        self.position += 1;
        &mut self.streams[self.position - 1]
    }
}

/// Values of the type `LowCardinality(String)`: the distinct ones, and an index into these for each value.
#[derive(Default)]
struct Dictionary {
    keys: IndexSet<Box<[u8]>, RandomState>,
    indexes: Vec<u32>,
    /// For each key, the key that followed it the last time. This mostly predicts the next value without hashing it.
    successors: Vec<u32>,
}

impl Dictionary {
    #[inline(always)]
    fn push(&mut self, value: &[u8]) {
        let previous = self.indexes.last().map_or(0, |&index| index as usize);
        let index = match self.successors.get(previous) {
            Some(&index) if is_equal(&self.keys[index as usize], value) => index,
            _ => self.find_or_insert(previous, value),
        };
        self.indexes.push(index);
    }

    #[inline(never)]
    fn find_or_insert(&mut self, previous: usize, value: &[u8]) -> u32 {
        let index = self.keys.get_index_of(value).unwrap_or_else(|| self.keys.insert_full(value.into()).0) as u32;
        self.successors.resize(self.keys.len(), 0);
        self.successors[previous] = index;
        index
    }

    fn encode(self) -> Vec<u8> {
        let mut data = Vec::new();
        if self.indexes.is_empty() {
            return data;
        }
        let width = u64::from(self.keys.len() > 1 << 8) + u64::from(self.keys.len() > 1 << 16);
        (NEW_DICTIONARY | width).write(&mut data);
        (self.keys.len() as u64).write(&mut data);
        self.keys.iter().for_each(|key| write_string(&mut data, key));
        (self.indexes.len() as u64).write(&mut data);
        let indexes = self.indexes.into_iter();
        match width {
            0 => data.extend(indexes.map(|index| index as u8)),
            1 => data.extend(indexes.flat_map(|index| (index as u16).to_le_bytes())),
            _ => data.extend(indexes.flat_map(u32::to_le_bytes)),
        }
        data
    }
}

#[inline(always)]
fn write_text(output: &mut Vec<u8>, value: Value) {
    // The common types need no temporary copy.
    match value {
        Value::String(text) if text.len() <= MAX_VALUE_BYTES => write_string(output, text),
        Value::Int(number) => write_string(output, itoa::Buffer::new().format(number).as_bytes()),
        _ => write_string(output, &value.text()),
    }
}

#[inline]
fn write_string(output: &mut Vec<u8>, value: &[u8]) {
    write_varint(output, value.len());
    if !value.is_empty() {
        output.extend_from_slice(value);
    }
}

#[inline]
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

/// Returns the keys and the rows of a table, in the order of the keys.
pub fn sorted<K: Ord, T>(rows: &foldhash::HashMap<K, T>) -> (Vec<&K>, Vec<&T>) {
    let mut rows = Vec::from_iter(rows);
    rows.sort_unstable_by_key(|row| row.0);
    rows.into_iter().unzip()
}
