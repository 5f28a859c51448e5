//! What the points of all kinds of metrics have in common: times, flags, attributes and exemplars.

use super::metric::Metric;
use super::numbers::Number;
use crate::block::{Block, MILLISECONDS, TEXT};
use crate::error::Result;
use crate::frames::MILLISECOND;
use crate::hash::city_hash_pair;
use crate::wire::{Reader, Wire};

const EXEMPLARS: &str = "Array(Tuple(ts DateTime64(3, 'UTC'), value Float64, trace_id String, span_id String, \
    attributes Array(Tuple(key String, value String))))";
const NO_RECORDED_VALUE: u32 = 1;

/// Why a point is not stored. The collector's signals/points.py has a message for each.
#[derive(Clone, Copy)]
pub enum Fault {
    NoName = 1,
    Time,
    NoValue,
    Bounds,
    Count,
}

/// The fields that only one kind of points has, and the numbers of the common fields in its message.
pub trait Values<'a>: Default {
    const TABLE: &'static str;
    const ATTRIBUTES_FIELD: u32;
    const EXEMPLARS_FIELD: Option<u32>;
    const FLAGS_FIELD: u32;
    /// The fields that `read_field` reads as messages.
    const MESSAGE_FIELDS: &'static [u32] = &[];

    fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()>;

    fn find_fault(&self) -> Option<Fault>;

    fn add_columns(block: &mut Block, rows: &[Row<'a, Self>]);
}

/// A point without its attributes and exemplars. Times are unix nanoseconds.
#[derive(Default)]
pub struct Point<V> {
    pub start: u64,
    pub time: u64,
    pub flags: u32,
    pub values: V,
}

impl<'a, V: Values<'a>> Point<V> {
    #[inline(always)]
    pub fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()> {
        match field {
            (2, Wire::Fixed64(time)) => self.start = time,
            (3, Wire::Fixed64(time)) => self.time = time,
            (number, Wire::Varint(flags)) if number == V::FLAGS_FIELD => self.flags = flags as u32,
            _ => self.values.read_field(field)?,
        }
        Ok(())
    }

    pub fn is_stale(&self) -> bool {
        self.flags & NO_RECORDED_VALUE != 0
    }
}

/// A row of a table of points.
pub struct Row<'a, V> {
    pub metric: &'a Metric<'a>,
    pub series: u64,
    pub point: Point<V>,
    exemplars: Vec<Exemplar<'a>>,
}

impl<'a, V: Values<'a>> Row<'a, V> {
    #[inline(always)]
    pub fn read(metric: &'a Metric<'a>, message: &'a [u8]) -> Result<Self> {
        let (mut point, mut exemplars, mut attributes_hash) = (Point::default(), Vec::new(), 0u64);
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            match field {
                (number, Wire::Bytes(attribute)) if number == V::ATTRIBUTES_FIELD => {
                    let (key, value) = read_raw_attribute(attribute)?;
                    attributes_hash = attributes_hash.wrapping_add(city_hash_pair(key, value));
                }
                (number, Wire::Bytes(exemplar)) if Some(number) == V::EXEMPLARS_FIELD => {
                    exemplars.push(read_exemplar(exemplar)?);
                }
                _ => point.read_field(field)?,
            }
        }
        Ok(Self { metric, series: metric.series_id(attributes_hash), point, exemplars })
    }
}

#[derive(Default)]
struct Exemplar<'a> {
    time: u64,
    value: Number,
    trace_id: &'a [u8],
    span_id: &'a [u8],
    attributes: Vec<(&'a [u8], &'a [u8])>,
}

fn read_exemplar(message: &[u8]) -> Result<Exemplar<'_>> {
    let mut exemplar = Exemplar::default();
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (2, Wire::Fixed64(time)) => exemplar.time = time,
            (3, Wire::Fixed64(bits)) => exemplar.value = Number::Double(f64::from_bits(bits)),
            (4, Wire::Bytes(id)) => exemplar.span_id = id,
            (5, Wire::Bytes(id)) => exemplar.trace_id = id,
            (6, Wire::Fixed64(bits)) => exemplar.value = Number::Int(bits as i64),
            (7, Wire::Bytes(attribute)) => exemplar.attributes.push(read_raw_attribute(attribute)?),
            _ => {}
        }
    }
    Ok(exemplar)
}

/// Returns the key and the serialized value of a `KeyValue`.
#[inline(always)]
fn read_raw_attribute(message: &[u8]) -> Result<(&[u8], &[u8])> {
    let [mut key, mut value] = [&[][..]; 2];
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(bytes)) => key = bytes,
            (2, Wire::Bytes(bytes)) => value = bytes,
            _ => {}
        }
    }
    Ok((key, value))
}

pub fn to_milliseconds(time: u64) -> i64 {
    (time / MILLISECOND as u64) as i64
}

pub fn add_points<'a, V: Values<'a>>(block: &mut Block, rows: &[Row<'a, V>]) {
    let points = || rows.iter().map(|row| &row.point);
    block.add_rows(rows.len());
    block.column("tenant", TEXT).dictionary(rows.iter().map(|row| row.metric.tenant()));
    block.column("metric", TEXT).dictionary(rows.iter().map(|row| row.metric.name));
    block.column("series", "UInt64").fixed(rows.iter().map(|row| row.series));
    block.column("ts", MILLISECONDS).fixed(points().map(|point| to_milliseconds(point.time)));
    block.column("started", MILLISECONDS).fixed(points().map(|point| to_milliseconds(point.start)));
    V::add_columns(block, rows);
    block.column("flags", "UInt32").fixed(points().map(|point| point.flags));
    if V::EXEMPLARS_FIELD.is_some() {
        add_exemplars(block, rows);
    }
}

fn add_exemplars<V>(block: &mut Block, rows: &[Row<V>]) {
    let exemplars = Vec::from_iter(rows.iter().flat_map(|row| &row.exemplars));
    let attributes = || exemplars.iter().flat_map(|exemplar| &exemplar.attributes);
    block
        .column("exemplars", EXEMPLARS)
        .offsets(rows.iter().map(|row| row.exemplars.len()))
        .fixed(exemplars.iter().map(|exemplar| to_milliseconds(exemplar.time)))
        .fixed(exemplars.iter().map(|exemplar| exemplar.value.to_double()))
        .strings(exemplars.iter().map(|exemplar| exemplar.trace_id))
        .strings(exemplars.iter().map(|exemplar| exemplar.span_id))
        .offsets(exemplars.iter().map(|exemplar| exemplar.attributes.len()))
        .strings(attributes().map(|(key, _)| key))
        .strings(attributes().map(|(_, value)| value));
}
