//! Finding the spans of a segment by their ids.

use std::hash::BuildHasher;

use foldhash::HashMap;
use foldhash::quality::RandomState;

use super::span::{Header, SpanId, TraceId};
use crate::short_texts::is_equal;

/// In Zipkin, a client, its server and their parts share an id. The limit bounds the search if all spans do.
pub const MAX_SPANS_WITH_ONE_ID: usize = 16;

/// The spans of a segment. A span whose parent is not among them may be called by another service.
pub struct Parents<'a> {
    headers: &'a [Header<'a>],
    hasher: RandomState,
    last_with_id: HashMap<u64, usize>,
    /// For each span, the previous one with the same id.
    previous: Vec<Option<usize>>,
    /// For each span, the last one with the id of its parent. Many rules ask for it, and the map misses the cache.
    last_parents: Vec<Option<usize>>,
}

impl<'a> Parents<'a> {
    pub fn new(headers: &'a [Header<'a>]) -> Self {
        let (hasher, mut last_with_id) = (RandomState::default(), HashMap::default());
        last_with_id.reserve(headers.len());
        let add = |span: &Header| last_with_id.insert(hasher.hash_one((span.trace_id, span.span_id)), span.index);
        let previous = headers.iter().map(add).collect();
        let find = |span: &Header| last_with_id.get(&hasher.hash_one((span.trace_id, span.parent_id))).copied();
        let last_parents = headers.iter().map(find).collect();
        Self { headers, hasher, last_with_id, previous, last_parents }
    }

    /// Returns the spans that have some ids, in the tenant of a span.
    pub fn with_ids(&self, span: &Header<'a>, trace_id: TraceId, id: SpanId) -> impl Iterator<Item = &'a Header<'a>> {
        self.ending_with(self.last_with_id.get(&self.hasher.hash_one((trace_id, id))).copied(), span.tenant())
    }

    /// Returns the parent if it is a span of the same service, but no CLIENT or PRODUCER span.
    pub fn parent_in_service(&self, span: &Header<'a>) -> Option<&'a Header<'a>> {
        self.of(span).find(|parent| !parent.is_caller() && parent.has_service_of(span))
    }

    /// Returns the parent if it is a span of the same resource, but no CLIENT or PRODUCER span.
    pub fn parent_in_resource(&self, span: &Header<'a>) -> Option<&'a Header<'a>> {
        self.of(span).find(|parent| !parent.is_caller() && parent.scope.resource.id == span.scope.resource.id)
    }

    pub fn has_parent_in_service(&self, span: &Header<'a>) -> bool {
        self.of(span).any(|parent| parent.has_service_of(span))
    }

    pub fn has_parent_in_other_service(&self, span: &Header<'a>) -> bool {
        self.of(span).next().is_some() && self.of(span).all(|parent| parent.service() != span.service())
    }

    /// Returns whether a span has a parent that is not among these spans.
    pub fn is_orphan(&self, span: &Header<'a>) -> bool {
        !span.is_root() && self.of(span).next().is_none()
    }

    /// Returns the ancestors up to a call, or to a span with a remote parent. With cyclic ids, they do not end.
    pub fn local_ancestors(&self, span: &Header<'a>) -> impl Iterator<Item = &'a Header<'a>> {
        let local_parent =
            |span: &Header<'a>| if span.has_remote_parent() { None } else { self.parent_in_service(span) };
        std::iter::successors(local_parent(span), move |span| local_parent(span))
    }

    fn of(&self, span: &Header<'a>) -> impl Iterator<Item = &'a Header<'a>> {
        self.ending_with(self.last_parents[span.index], span.tenant())
    }

    fn ending_with(&self, last: Option<usize>, tenant: &'a [u8]) -> impl Iterator<Item = &'a Header<'a>> {
        std::iter::successors(last, |&index| self.previous[index])
            .take(MAX_SPANS_WITH_ONE_ID)
            .map(|index| &self.headers[index])
            .filter(move |other| is_equal(other.tenant(), tenant))
    }
}
