//! Copies of a span, as a sender makes them when it repeats an export, and as some backends write them into files.
//!
//! A copy has equal ids, service, kind and times. Zipkin's reporters send later tags and annotations as *parts* of a
//! span, in which all these can be equal too. So a part is only a copy if its content is equal.

use std::borrow::Cow;
use std::hash::BuildHasher;

use foldhash::quality::RandomState;
use foldhash::{HashMap, HashSet};

use super::decoding::read_content;
use super::shared_ids::link_shared_ids;
use super::span::{Content, Header};
use crate::attributes::{Attributes, stored};
use crate::error::Result;

/// What Jaeger adds to the spans that it stores or returns, such as a warning on one of two copies.
const BACKEND_KEYS: [&[u8]; 3] = [b"jaeger.warnings", b"@jaeger@warnings", b"internal.span.format"];

/// Keeps one of the copies of each span, and numbers the remaining spans that have equal ids.
pub fn remove_copies(headers: &mut Vec<Header>) -> Result<()> {
    let shared = link_and_find_shared_ids(headers);
    if shared.is_empty() {
        return Ok(());
    }
    let copies = find_copies(headers, &shared, |_| false)?;
    let mut counts = HashMap::<_, u16>::default();
    for &position in shared.iter().filter(|position| !copies.contains_key(position)) {
        let span = &mut headers[position];
        let count = counts.entry((span.trace_id, span.span_id)).or_default();
        (span.twins, *count) = (*count, count.wrapping_add(1));
    }
    let mut positions = 0..;
    headers.retain(|_| positions.next().is_some_and(|position| !copies.contains_key(&position)));
    Ok(())
}

/// Links the ids that clients share with their servers. Returns the positions of the spans that still share theirs.
pub fn link_and_find_shared_ids(headers: &mut [Header]) -> Vec<usize> {
    let shared = find_shared_ids(headers);
    if link_shared_ids(headers, &shared) { find_shared_ids(headers) } else { shared }
}

/// Returns the positions of the spans whose ids another one has too. Most segments have none.
fn find_shared_ids(headers: &[Header]) -> Vec<usize> {
    let hasher = RandomState::default();
    let hash_ids = |span: &Header| hasher.hash_one((span.trace_id, span.span_id));
    let mut ids = HashSet::with_capacity_and_hasher(headers.len(), Default::default());
    let repeated_ids = HashSet::from_iter(headers.iter().map(hash_ids).filter(|&id| !ids.insert(id)));
    if repeated_ids.is_empty() {
        return Vec::new();
    }
    (0..headers.len()).filter(|&position| repeated_ids.contains(&hash_ids(&headers[position]))).collect()
}

/// Returns the position of each copy among some spans, with that of the span that stays instead.
///
/// That is one which `must_stay`, or else one that has failed, or else the one that says most, or else the first.
pub fn find_copies(
    headers: &[Header],
    positions: &[usize],
    must_stay: impl Fn(usize) -> bool,
) -> Result<HashMap<usize, usize>> {
    let mut groups = HashMap::<_, Vec<_>>::default();
    for &position in positions {
        let span = &headers[position];
        let content = read_content(span.message, Attributes::default())?;
        let details = list_details(&content);
        let rank = (must_stay(position), content.outcome(span.kind).has_failed, details.len(), span.name);
        let ids = (span.tenant(), span.trace_id, span.span_id, span.parent_id);
        let part = span.may_be_part().then_some((span.name, content.status as u8, details));
        let key = (ids, span.service(), span.kind, span.start, span.duration(), part);
        groups.entry(key).or_default().push((rank, std::cmp::Reverse(position)));
    }
    let mut copies = HashMap::default();
    for mut group in groups.into_values() {
        group.sort_unstable();
        if let Some(((_, original), others)) = group.split_last() {
            copies.extend(others.iter().map(|(_, copy)| (copy.0, original.0)));
        }
    }
    Ok(copies)
}

/// Returns the attributes and the events of a span, as its sender has made them.
fn list_details<'a>(content: &Content<'a>) -> Vec<(&'a [u8], Cow<'a, [u8]>)> {
    let attributes = content.attributes.stored().iter().filter(|attribute| !BACKEND_KEYS.contains(&attribute.key));
    let events = stored(&content.events).iter().map(|event| (event.name, event.time.to_le_bytes().to_vec().into()));
    attributes.map(|attribute| (attribute.key, attribute.value.text())).chain(events).collect()
}
