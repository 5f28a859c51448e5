//! Validation of an `ExportLogsServiceRequest` in one pass.

use std::ops::Range;

use super::record::Record;
use crate::attributes::MAX_ITEMS;
use crate::error::Result;
use crate::repetition::max_repeated_bytes;
use crate::resources::read_request;
use crate::scopes::{Scope, read_scopes, repeated_bytes};
use crate::validation::{Validator, Verdicts, validate_text};
use crate::wire::Wire;

const TOO_OLD: u8 = 1;
const WITHOUT_TIME: u8 = 2;
/// An attribute or member takes at least two bytes, so a smaller record is always stored whole.
const MIN_TRUNCATED_BYTES: usize = 2 * MAX_ITEMS;

/// Judges the records of a request. `too_old` has the times of those that are not stored, in unix nanoseconds.
pub fn check(validator: &mut Validator, body: &[u8], too_old: Range<u64>) -> Result<Verdicts> {
    let mut verdicts = Verdicts::default();
    validator.request(body, |validator, record| {
        let (mut time, mut observed) = (0, 0);
        let shortened = validator.shortened;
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
        // Only the conversion tells, because it opens maps and the body.
        validator.shortened = shortened;
        verdicts.push(match if time > 0 { time } else { observed } {
            0 => WITHOUT_TIME,
            time if too_old.contains(&time) => TOO_OLD,
            _ => 0,
        });
        Ok(())
    })?;
    let resources = read_request(body)?;
    let scopes = read_scopes(&resources)?;
    validator.repeated_bytes = repeated_bytes(&scopes);
    validator.shortened += count_truncated(&scopes)?;
    Ok(verdicts)
}

fn count_truncated(scopes: &[Scope]) -> Result<usize> {
    let (mut count, mut prefix_budget) = (0, max_repeated_bytes(&[]));
    for scope in scopes {
        for message in scope.items.iter().filter(|message| message.len() >= MIN_TRUNCATED_BYTES) {
            let record = Record::read(scope, message, 0, &mut prefix_budget);
            count += usize::from(record.or_else(|_| Record::read(scope, message, 0, &mut 0))?.is_truncated());
        }
    }
    Ok(count)
}
