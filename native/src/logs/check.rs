//! Validation of an `ExportLogsServiceRequest` in one pass.

use std::ops::Range;

use crate::error::Result;
use crate::validation::{Validator, Verdicts, validate_text};
use crate::wire::Wire;

const TOO_OLD: u8 = 1;
const WITHOUT_TIME: u8 = 2;

/// Judges the records of a request. `too_old` has the times of those that are not stored, in unix nanoseconds.
pub fn check(validator: &mut Validator, body: &[u8], too_old: Range<u64>) -> Result<Verdicts> {
    let mut verdicts = Verdicts::default();
    validator.request(body, |validator, record| {
        let (mut time, mut observed) = (0, 0);
        validator.message(record, |validator, field| {
            match field {
                (6, Wire::Bytes(attribute)) => validator.attribute(attribute)?,
                (1, Wire::Fixed64(value)) => time = value,
                (11, Wire::Fixed64(value)) => observed = value,
                (3 | 12, Wire::Bytes(text)) => validate_text(text)?,
                (5, Wire::Bytes(body)) => validator.body(body)?,
                _ => {}
            }
            Ok(())
        })?;
        verdicts.push(match if time > 0 { time } else { observed } {
            0 => WITHOUT_TIME,
            time if too_old.contains(&time) => TOO_OLD,
            _ => 0,
        });
        Ok(())
    })?;
    Ok(verdicts)
}
