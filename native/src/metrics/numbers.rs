//! Points of gauges and sums.

use super::point::{Fault, Row, Values};
use crate::block::Block;
use crate::error::Result;
use crate::wire::Wire;

/// The NaN with which Prometheus marks the end of a series.
const STALE_MARKER: f64 = f64::from_bits(0x7FF0_0000_0000_0002);

#[derive(Clone, Copy, Default)]
pub enum Number {
    #[default]
    Missing,
    Double(f64),
    Int(i64),
}

impl Number {
    pub fn to_double(self) -> f64 {
        match self {
            Self::Missing => f64::NAN,
            Self::Double(number) => number,
            Self::Int(number) => number as f64,
        }
    }

    fn as_int(self) -> Option<i64> {
        if let Self::Int(number) = self { Some(number) } else { None }
    }
}

impl<'a> Values<'a> for Number {
    const TABLE: &'static str = "metric_numbers";
    const ATTRIBUTES_FIELD: u32 = 7;
    const EXEMPLARS_FIELD: Option<u32> = Some(5);
    const FLAGS_FIELD: u32 = 8;

    fn read_field(&mut self, field: (u32, Wire<'a>)) -> Result<()> {
        match field {
            (4, Wire::Fixed64(bits)) => *self = Self::Double(f64::from_bits(bits)),
            (6, Wire::Fixed64(bits)) => *self = Self::Int(bits as i64),
            _ => {}
        }
        Ok(())
    }

    fn find_fault(&self) -> Option<Fault> {
        matches!(self, Self::Missing).then_some(Fault::NoValue)
    }

    fn add_columns(block: &mut Block, rows: &[Row<'a, Self>]) {
        let points = || rows.iter().map(|row| &row.point);
        let values = points().map(|point| if point.is_stale() { STALE_MARKER } else { point.values.to_double() });
        block.column("value", "Float64").fixed(values);
        block.column("integer", "Nullable(Int64)").nullable(points().map(|point| point.values.as_int()));
    }
}
