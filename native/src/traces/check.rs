//! Validation of an `ExportTraceServiceRequest` in one pass.

use std::ops::Range;

use super::span::{counted_time, parse_ids};
use crate::attributes::MAX_ITEMS;
use crate::error::Result;
use crate::resources::read_request;
use crate::scopes::{read_scopes, repeated_bytes};
use crate::validation::{Validator, validate_text};
use crate::wire::Wire;

/// Numbers of spans in a request. A span with invalid ids does not count as too old.
#[derive(Default)]
pub struct SpanCounts {
    pub spans: usize,
    pub invalid_ids: usize,
    pub too_old: usize,
    /// The earliest start or end, in unix nanoseconds.
    pub earliest: u64,
    /// One after the other, without direct repetitions.
    pub trace_ids: Vec<u8>,
}

/// Validates a request. `too_old` has the counted times of spans that are archived, in unix nanoseconds.
pub fn check(validator: &mut Validator, body: &[u8], too_old: Range<u64>) -> Result<SpanCounts> {
    let mut counts = SpanCounts { earliest: u64::MAX, ..SpanCounts::default() };
    validator.request(body, |validator, span| {
        let (mut trace_id, mut span_id, mut start, mut end) = (&[][..], &[][..], 0, 0);
        let (mut events, mut links) = (0, 0);
        validator.message(span, |validator, field| {
            match field {
                (9, Wire::Bytes(attribute)) => validator.attribute(attribute)?,
                (1, Wire::Bytes(id)) => trace_id = id,
                (2, Wire::Bytes(id)) => span_id = id,
                (3 | 5, Wire::Bytes(text)) => validate_text(text)?,
                (7, Wire::Fixed64(time)) => start = time,
                (8, Wire::Fixed64(time)) => end = time,
                (11, Wire::Bytes(event)) => {
                    events += 1;
                    check_part(validator, event, 2, Some(3))?
                }
                (13, Wire::Bytes(link)) => {
                    links += 1;
                    check_part(validator, link, 3, Some(4))?
                }
                (15, Wire::Bytes(status)) => check_part(validator, status, 2, None)?,
                _ => {}
            }
            Ok(())
        })?;
        validator.shortened += usize::from(events > MAX_ITEMS) + usize::from(links > MAX_ITEMS);
        counts.spans += 1;
        counts.earliest = counts.earliest.min(start).min(end);
        if !counts.trace_ids.ends_with(trace_id) {
            counts.trace_ids.extend_from_slice(trace_id);
        }
        // A span that is too old has ended before its arrival.
        let time = counted_time(start, end, i64::MAX);
        if parse_ids(trace_id, span_id).is_err() {
            counts.invalid_ids += 1;
        } else if too_old.contains(&time) {
            counts.too_old += 1;
        }
        Ok(())
    })?;
    validator.repeated_bytes = repeated_bytes(&read_scopes(&read_request(body)?)?);
    Ok(counts)
}

/// Validates an event, a link or a status, given the numbers of its fields for a string and for attributes.
fn check_part(validator: &mut Validator, message: &[u8], text: u32, attributes: Option<u32>) -> Result<()> {
    validator.message(message, |validator, field| match field {
        (number, Wire::Bytes(bytes)) if number == text => validate_text(bytes),
        (number, Wire::Bytes(bytes)) if Some(number) == attributes => validator.attribute(bytes),
        _ => Ok(()),
    })
}
