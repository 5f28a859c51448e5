//! OpenTelemetry's consistent probability sampling (docs/adr/0009).

const MAX_ADJUSTED_COUNT: f64 = 1_000_000.0;
const THRESHOLD_DIGITS: usize = 14;
const THRESHOLDS: f64 = (1u64 << (4 * THRESHOLD_DIGITS)) as f64;

/// Returns how many spans a span represents, by the threshold `ot=th:…` in its trace state. Without one it is 1.
pub fn adjusted_count(trace_state: &[u8]) -> f64 {
    match trace_state.split(|&byte| byte == b',').find_map(member_threshold) {
        Some(threshold) => MAX_ADJUSTED_COUNT.min(THRESHOLDS / (THRESHOLDS - threshold as f64)),
        None => 1.0,
    }
}

fn member_threshold(mut member: &[u8]) -> Option<u64> {
    while let [b' ' | b'\t', rest @ ..] | [rest @ .., b' ' | b'\t'] = member {
        member = rest;
    }
    member.strip_prefix(b"ot=")?.rsplit(|&byte| byte == b';').find_map(|entry| {
        let digits = entry.strip_prefix(b"th:")?;
        let is_valid = (1..=THRESHOLD_DIGITS).contains(&digits.len())
            && digits.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
        let threshold = u64::from_str_radix(std::str::from_utf8(digits).ok().filter(|_| is_valid)?, 16).ok()?;
        Some(threshold << (4 * (THRESHOLD_DIGITS - digits.len())))
    })
}
