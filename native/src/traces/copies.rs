//! Equal copies of a span in one export, as some backends write them into their files.

use std::hash::BuildHasher;

use foldhash::HashSet;
use foldhash::quality::RandomState;

use super::span::Header;
use crate::attributes::Attribute;
use crate::wire::{Reader, Wire};

/// What Jaeger adds to the spans that it stores or returns, such as a warning on one of two copies.
const BACKEND_KEYS: [&[u8]; 3] = [b"jaeger.warnings", b"@jaeger@warnings", b"internal.span.format"];

/// Keeps one of the spans that have the same content, scope and resource, and are in one request.
pub fn remove_copies(headers: &mut Vec<Header>) {
    // Comparing all bytes is slow, and most segments repeat no id.
    let hasher = RandomState::default();
    let hash_ids = |span: &Header| hasher.hash_one((span.trace_id, span.span_id));
    let mut ids = HashSet::with_capacity_and_hasher(headers.len(), Default::default());
    let repeated_ids = HashSet::from_iter(headers.iter().map(hash_ids).filter(|&id| !ids.insert(id)));
    if repeated_ids.is_empty() {
        return;
    }
    let mut spans = HashSet::default();
    headers.retain(|span| {
        let (scope, resource) = (span.scope, span.scope.resource);
        let origin = (resource.frame.body.as_ptr(), resource.id, scope.name, scope.version);
        !repeated_ids.contains(&hash_ids(span)) || spans.insert((origin, sent_fields(span.message)))
    });
}

/// Returns the fields of a span without the attributes that a backend has added. `read_headers` has validated them.
fn sent_fields(message: &[u8]) -> Vec<(u32, Wire<'_>)> {
    let is_added = |field: &(u32, Wire)| match *field {
        (9, Wire::Bytes(pair)) => Attribute::read(pair).is_ok_and(|attribute| BACKEND_KEYS.contains(&attribute.key)),
        _ => false,
    };
    let mut reader = Reader::new(message);
    std::iter::from_fn(|| reader.field().ok()?).filter(|field| !is_added(field)).collect()
}
