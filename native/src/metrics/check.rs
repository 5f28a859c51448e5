//! Validation of an `ExportMetricsServiceRequest` in one pass.

use std::ops::Range;

use super::histograms::{ExponentialHistogram, Histogram};
use super::metric::{Kind, read_metrics, repeated_bytes};
use super::numbers::Number;
use super::point::{Fault, Point, Values};
use super::summaries::Summary;
use crate::error::{Error, Result};
use crate::resources::read_request;
use crate::validation::{Validator, Verdicts, validate_text};
use crate::wire::Wire;

/// Judges the points of a request. `valid_times` has the times of those that are stored, in unix nanoseconds.
pub fn check(validator: &mut Validator, body: &[u8], valid_times: Range<u64>) -> Result<Verdicts> {
    let mut verdicts = Verdicts::default();
    validator.request(body, |validator, metric| check_metric(validator, metric, &valid_times, &mut verdicts))?;
    validator.repeated_bytes = repeated_bytes(&read_metrics(&read_request(body)?)?)?;
    Ok(verdicts)
}

fn check_metric(
    validator: &mut Validator,
    message: &[u8],
    valid_times: &Range<u64>,
    verdicts: &mut Verdicts,
) -> Result<()> {
    let (mut has_name, mut has_points, first_point) = (false, false, verdicts.items);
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
                Some(_) if has_points => return Err(Error::Malformed("a metric has several lists of points")),
                Some(Kind::Gauge | Kind::Sum) => check_points::<Number>,
                Some(Kind::Histogram) => check_points::<Histogram>,
                Some(Kind::ExponentialHistogram) => check_points::<ExponentialHistogram>,
                Some(Kind::Summary) => check_points::<Summary>,
            };
            has_points = true;
            check_points(validator, data, valid_times, verdicts)
        }
        _ => Ok(()),
    })?;
    if !has_name && verdicts.items > first_point {
        verdicts.numbers.resize(verdicts.items, 0);
        verdicts.numbers[first_point..].fill(Fault::NoName as u8);
    }
    Ok(())
}

fn check_points<'a, V: Values<'a>>(
    validator: &mut Validator,
    data: &'a [u8],
    valid_times: &Range<u64>,
    verdicts: &mut Verdicts,
) -> Result<()> {
    validator.message(data, |validator, field| {
        if let (1, Wire::Bytes(message)) = field {
            let fault = match check_point::<V>(validator, message)? {
                point if !valid_times.contains(&point.time) => Some(Fault::Time),
                point if point.is_stale() => None,
                point => point.values.find_fault(),
            };
            verdicts.push(fault.map_or(0, |fault| fault as u8));
        }
        Ok(())
    })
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
