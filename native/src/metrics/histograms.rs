//! Points of histograms with explicit bounds, and of exponential histograms.

use super::packed::{FixedList, VarintList};
use super::point::{Fault, Row, Values};
use crate::block::Block;
use crate::error::Result;
use crate::wire::{Reader, Wire};

#[derive(Default)]
struct Totals {
    count: u64,
    sum: Option<f64>,
    min: Option<f64>,
    max: Option<f64>,
}

impl Totals {
    fn compare_count(&self, bucket_counts: impl Iterator<Item = u64>) -> Option<Fault> {
        (bucket_counts.map(u128::from).sum::<u128>() != u128::from(self.count)).then_some(Fault::Count)
    }

    fn add_columns<'a>(block: &mut Block, rows: impl Iterator<Item = &'a Self> + Clone) {
        block.column("count", "UInt64").fixed(rows.clone().map(|row| row.count));
        block.column("sum", "Nullable(Float64)").nullable(rows.clone().map(|row| row.sum));
        block.column("min", "Nullable(Float64)").nullable(rows.clone().map(|row| row.min));
        block.column("max", "Nullable(Float64)").nullable(rows.map(|row| row.max));
    }
}

#[derive(Default)]
pub struct Histogram<'a> {
    totals: Totals,
    bounds: FixedList<'a>,
    counts: FixedList<'a>,
}

impl<'a> Values<'a> for Histogram<'a> {
    const TABLE: &'static str = "metric_histograms";
    const ATTRIBUTES_FIELD: u32 = 9;
    const EXEMPLARS_FIELD: Option<u32> = Some(8);
    const FLAGS_FIELD: u32 = 10;

    fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()> {
        match field {
            (4, Wire::Fixed64(count)) => self.totals.count = count,
            (5, Wire::Fixed64(bits)) => self.totals.sum = Some(f64::from_bits(bits)),
            (6, counts) => self.counts.read(counts)?,
            (7, bounds) => self.bounds.read(bounds)?,
            (11, Wire::Fixed64(bits)) => self.totals.min = Some(f64::from_bits(bits)),
            (12, Wire::Fixed64(bits)) => self.totals.max = Some(f64::from_bits(bits)),
            _ => {}
        }
        Ok(())
    }

    fn find_fault(&self) -> Option<Fault> {
        // A histogram may have neither bounds nor buckets, only a count and a sum.
        if self.counts.len() + self.bounds.len() == 0 {
            return None;
        }
        let bounds = self.bounds.iter().map(f64::from_bits);
        let has_valid_bounds = self.counts.len() == self.bounds.len() + 1
            && !bounds.clone().any(f64::is_nan)
            && bounds.is_sorted_by(|lower, upper| lower < upper);
        if has_valid_bounds { self.totals.compare_count(self.counts.iter()) } else { Some(Fault::Bounds) }
    }

    fn add_columns(block: &mut Block, rows: &[Row<'a, Self>]) {
        let values = || rows.iter().map(|row| &row.point.values);
        Totals::add_columns(block, values().map(|row| &row.totals));
        block
            .column("bounds", "Array(Float64)")
            .offsets(values().map(|row| row.bounds.len()))
            .fixed(values().flat_map(|row| row.bounds.iter()));
        block
            .column("counts", "Array(UInt64)")
            .offsets(values().map(|row| row.counts.len()))
            .fixed(values().flat_map(|row| row.counts.iter()));
    }
}

#[derive(Default)]
pub struct ExponentialHistogram<'a> {
    totals: Totals,
    scale: i32,
    zero_count: u64,
    zero_threshold: f64,
    positive: Buckets<'a>,
    negative: Buckets<'a>,
}

impl<'a> Values<'a> for ExponentialHistogram<'a> {
    const TABLE: &'static str = "metric_exponential_histograms";
    const ATTRIBUTES_FIELD: u32 = 1;
    const EXEMPLARS_FIELD: Option<u32> = Some(11);
    const FLAGS_FIELD: u32 = 10;
    const MESSAGE_FIELDS: &'static [u32] = &[8, 9];

    fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()> {
        match field {
            (4, Wire::Fixed64(count)) => self.totals.count = count,
            (5, Wire::Fixed64(bits)) => self.totals.sum = Some(f64::from_bits(bits)),
            (6, Wire::Varint(scale)) => self.scale = decode_sint32(scale),
            (7, Wire::Fixed64(count)) => self.zero_count = count,
            (8, Wire::Bytes(buckets)) => self.positive.read(buckets)?,
            (9, Wire::Bytes(buckets)) => self.negative.read(buckets)?,
            (12, Wire::Fixed64(bits)) => self.totals.min = Some(f64::from_bits(bits)),
            (13, Wire::Fixed64(bits)) => self.totals.max = Some(f64::from_bits(bits)),
            (14, Wire::Fixed64(bits)) => self.zero_threshold = f64::from_bits(bits),
            _ => {}
        }
        Ok(())
    }

    fn find_fault(&self) -> Option<Fault> {
        let counts = self.positive.counts.iter().chain(self.negative.counts.iter());
        self.totals.compare_count(counts.chain([self.zero_count]))
    }

    fn add_columns(block: &mut Block, rows: &[Row<'a, Self>]) {
        let values = || rows.iter().map(|row| &row.point.values);
        Totals::add_columns(block, values().map(|row| &row.totals));
        block.column("scale", "Int32").fixed(values().map(|row| row.scale));
        block.column("zero_count", "UInt64").fixed(values().map(|row| row.zero_count));
        block.column("zero_threshold", "Float64").fixed(values().map(|row| row.zero_threshold));
        Buckets::add_columns(block, "positive", values().map(|row| &row.positive));
        Buckets::add_columns(block, "negative", values().map(|row| &row.negative));
    }
}

#[derive(Default)]
struct Buckets<'a> {
    offset: i32,
    counts: VarintList<'a>,
}

impl<'a> Buckets<'a> {
    fn read(&mut self, message: &'a [u8]) -> Result<()> {
        let mut reader = Reader::new(message);
        while let Some(field) = reader.field()? {
            match field {
                (1, Wire::Varint(offset)) => self.offset = decode_sint32(offset),
                (2, counts) => self.counts.read(counts)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn add_columns(block: &mut Block, side: &str, rows: impl Iterator<Item = &'a Self> + Clone) {
        block.column(&format!("{side}_offset"), "Int32").fixed(rows.clone().map(|row| row.offset));
        block
            .column(&format!("{side}_counts"), "Array(UInt64)")
            .offsets(rows.clone().map(|row| row.counts.len()))
            .fixed(rows.flat_map(|row| row.counts.iter()));
    }
}

fn decode_sint32(varint: u64) -> i32 {
    (varint as u32 >> 1) as i32 ^ -((varint & 1) as i32)
}
