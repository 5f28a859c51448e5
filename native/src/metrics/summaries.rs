//! Points of summaries.

use super::point::{Fault, Row, Values};
use crate::block::Block;
use crate::error::Result;
use crate::wire::{Reader, Wire};

#[derive(Default)]
pub struct Summary {
    count: u64,
    sum: f64,
    /// Quantiles and their values.
    quantiles: Vec<[f64; 2]>,
}

impl<'a> Values<'a> for Summary {
    const TABLE: &'static str = "metric_summaries";
    const ATTRIBUTES_FIELD: u32 = 7;
    const EXEMPLARS_FIELD: Option<u32> = None;
    const FLAGS_FIELD: u32 = 8;
    const MESSAGE_FIELDS: &'static [u32] = &[6];

    fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()> {
        match field {
            (4, Wire::Fixed64(count)) => self.count = count,
            (5, Wire::Fixed64(bits)) => self.sum = f64::from_bits(bits),
            (6, Wire::Bytes(quantile)) => self.quantiles.push(read_quantile(quantile)?),
            _ => {}
        }
        Ok(())
    }

    fn find_fault(&self) -> Option<Fault> {
        None
    }

    fn add_columns(block: &mut Block, rows: &[Row<'a, Self>]) {
        let values = || rows.iter().map(|row| &row.point.values);
        let quantiles = || values().flat_map(|row| &row.quantiles);
        block.column("count", "UInt64").fixed(values().map(|row| row.count));
        block.column("sum", "Float64").fixed(values().map(|row| row.sum));
        block
            .column("quantiles", "Array(Tuple(quantile Float64, value Float64))")
            .offsets(values().map(|row| row.quantiles.len()))
            .fixed(quantiles().map(|&[quantile, _]| quantile))
            .fixed(quantiles().map(|&[_, value]| value));
    }
}

fn read_quantile(message: &[u8]) -> Result<[f64; 2]> {
    let [mut quantile, mut value] = [0; 2];
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Fixed64(bits)) => quantile = bits,
            (2, Wire::Fixed64(bits)) => value = bits,
            _ => {}
        }
    }
    Ok([quantile, value].map(f64::from_bits))
}
