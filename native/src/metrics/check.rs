//! Validation of an `ExportMetricsServiceRequest` in one pass.

use std::ops::Range;

use super::histograms::{ExponentialHistogram, Histogram};
use super::metric::Kind;
use super::numbers::Number;
use super::point::{Point, Values};
use super::summaries::Summary;
use crate::error::{Error, Result};
use crate::validation::{Validator, validate_text};
use crate::wire::Wire;

#[derive(Clone, Copy, Default)]
pub struct PointCounts {
    pub points: usize,
    pub invalid: usize,
}

/// Validates a request. `valid_times` has the times of points that are stored, in unix nanoseconds.
pub fn check(validator: &mut Validator, body: &[u8], valid_times: Range<u64>) -> Result<PointCounts> {
    let mut total = PointCounts::default();
    validator.request(body, |validator, metric| {
        let counts = check_metric(validator, metric, &valid_times)?;
        total.points += counts.points;
        total.invalid += counts.invalid;
        Ok(())
    })?;
    Ok(total)
}

fn check_metric(validator: &mut Validator, message: &[u8], valid_times: &Range<u64>) -> Result<PointCounts> {
    let (mut has_name, mut counts) = (false, None);
    validator.message(message, |validator, field| match field {
        (1, Wire::Bytes(name)) => {
            has_name = !name.is_empty();
            validate_text(name)
        }
        (2 | 3, Wire::Bytes(text)) => validate_text(text),
        (12, Wire::Bytes(metadata)) => validator.attribute(metadata),
        (number, Wire::Bytes(data)) => {
            let check_points = match Kind::of_field(number) {
                None => return Ok(()),
                Some(_) if counts.is_some() => return Err(Error::Malformed("a metric has several lists of points")),
                Some(Kind::Gauge | Kind::Sum) => check_points::<Number>,
                Some(Kind::Histogram) => check_points::<Histogram>,
                Some(Kind::ExponentialHistogram) => check_points::<ExponentialHistogram>,
                Some(Kind::Summary) => check_points::<Summary>,
            };
            counts = Some(check_points(validator, data, valid_times)?);
            Ok(())
        }
        _ => Ok(()),
    })?;
    let PointCounts { points, invalid } = counts.unwrap_or_default();
    Ok(PointCounts { points, invalid: if has_name { invalid } else { points } })
}

fn check_points<'a, V: Values<'a>>(
    validator: &mut Validator,
    data: &'a [u8],
    valid_times: &Range<u64>,
) -> Result<PointCounts> {
    let mut counts = PointCounts::default();
    validator.message(data, |validator, field| {
        if let (1, Wire::Bytes(message)) = field {
            let point = check_point::<V>(validator, message)?;
            let is_valid = valid_times.contains(&point.time) && (point.is_stale() || point.values.is_valid());
            counts.points += 1;
            counts.invalid += usize::from(!is_valid);
        }
        Ok(())
    })?;
    Ok(counts)
}

fn check_point<'a, V: Values<'a>>(validator: &mut Validator, message: &'a [u8]) -> Result<Point<V>> {
    let mut point = Point::default();
    validator.message(message, |validator, field| match field {
        (number, Wire::Bytes(attribute)) if number == V::ATTRIBUTES_FIELD => validator.attribute(attribute),
        (number, Wire::Bytes(exemplar)) if Some(number) == V::EXEMPLARS_FIELD => check_exemplar(validator, exemplar),
        (number, Wire::Bytes(_)) if V::MESSAGE_FIELDS.contains(&number) => {
            validator.messages += 1;
            point.read_field(field)
        }
        _ => point.read_field(field),
    })?;
    Ok(point)
}

fn check_exemplar(validator: &mut Validator, message: &[u8]) -> Result<()> {
    validator.message(message, |validator, field| match field {
        (7, Wire::Bytes(attribute)) => validator.attribute(attribute),
        _ => Ok(()),
    })
}
