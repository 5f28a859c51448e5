//! Functions for keys and names, which are too short for those of the standard library and of libc to pay off.

const HIGH_BITS: u64 = 0x8080_8080_8080_8080;

#[inline(always)]
pub fn is_ascii(text: &[u8]) -> bool {
    let bits = match text.last_chunk() {
        Some(&last) => words(text).fold(u64::from_ne_bytes(last), |bits, word| bits | word),
        None => text.iter().fold(0, |bits, &byte| bits | u64::from(byte)),
    };
    bits & HIGH_BITS == 0
}

#[inline(always)]
pub fn is_equal(left: &[u8], right: &[u8]) -> bool {
    left.len() == right.len()
        && match left.last_chunk::<8>() {
            Some(last) => right.last_chunk() == Some(last) && words(left).zip(words(right)).all(|(a, b)| a == b),
            None => left.iter().zip(right).all(|(a, b)| a == b),
        }
}

/// Returns all complete groups of eight bytes.
#[inline(always)]
fn words(text: &[u8]) -> impl Iterator<Item = u64> {
    text.as_chunks().0.iter().copied().map(u64::from_ne_bytes)
}
