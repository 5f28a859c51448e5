//! WAL segments, which consist of length-delimited `Frame` messages (storage's otlp.proto).

use crate::error::{Error, Result};
use crate::wire::{Reader, Wire};

pub const MILLISECOND: i64 = 1_000_000;
pub const SECOND: i64 = 1000 * MILLISECOND;
pub const MINUTE: i64 = 60 * SECOND;
pub const HOUR: i64 = 60 * MINUTE;
pub const DAY: i64 = 24 * HOUR;

/// The year 2010, as in spanhouse_storage/semantics/span_columns.py. A clock that was reset shows 1970, 1980 or 2000.
const EARLIEST_TIME: u64 = 1_262_304_000 * SECOND as u64;

/// The arrival, the digest and the checksum of a frame take more.
const MIN_FRAME_BYTES: usize = 32;

/// One OTLP request of a segment.
#[derive(Clone, Copy, Default)]
pub struct Frame<'a> {
    pub tenant: &'a [u8],
    /// Unix nanoseconds.
    pub received_at: i64,
    pub body: &'a [u8],
}

pub fn read_frames(segment: &[u8]) -> Result<Vec<Frame<'_>>> {
    let mut frames = Vec::new();
    let mut reader = Reader::new(segment);
    while !reader.is_empty() {
        let mut frame = Frame::default();
        let message = reader.delimited()?;
        if message.len() < MIN_FRAME_BYTES {
            return Err(Error::Malformed("a frame has no header"));
        }
        let mut fields = Reader::new(message);
        while let Some(field) = fields.field()? {
            match field {
                (1, Wire::Bytes(tenant)) => frame.tenant = tenant,
                (2, Wire::Fixed64(time)) => frame.received_at = time as i64,
                (4, Wire::Bytes(body)) => frame.body = body,
                _ => {}
            }
        }
        frames.push(frame);
    }
    Ok(frames)
}

/// Returns whether a time that a sender reports is between `EARLIEST_TIME` and one hour after the arrival.
pub fn is_plausible(time: u64, received_at: i64) -> bool {
    time >= EARLIEST_TIME && i128::from(time) - i128::from(received_at) <= i128::from(HOUR)
}

/// Converts unix nanoseconds to the start of their minute in unix seconds.
pub fn start_of_minute(time: i64) -> u32 {
    (time / MINUTE * (MINUTE / SECOND)) as u32
}
