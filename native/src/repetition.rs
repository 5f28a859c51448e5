//! The limit for text that a request has once, but that is stored for each of its items, such as a scope.
//!
//! The collector refuses a request beyond 128 MiB. Privacy rules and namespaces can lengthen the text afterwards, so
//! a single request is converted up to twice that. A segment of several requests has a lower limit, because the
//! collector then divides it.

use crate::error::{Error, Result};
use crate::frames::Frame;

pub fn max_repeated_bytes(frames: &[Frame]) -> usize {
    if frames.len() > 1 { 64 << 20 } else { 256 << 20 }
}

pub fn require_few_repetitions(repeated_bytes: usize, frames: &[Frame]) -> Result<()> {
    if repeated_bytes > max_repeated_bytes(frames) { Err(Error::TooLarge) } else { Ok(()) }
}
