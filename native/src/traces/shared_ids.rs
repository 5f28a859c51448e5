//! Ids for the server side of a span whose client side has the same id, as Zipkin allows and OTLP does not.
//!
//! ```text
//! span            id   parent   linked id   linked parent
//! CLIENT   web    b2   a1       b2          a1
//! SERVER   cart   b2   a1       5e7be7…     b2
//! CLIENT   cart   c3   b2       c3          5e7be7…
//! ```
//!
//! The new id depends only on the span, so a segment, a correction and the receiver of Zipkin all find the same one.

use foldhash::{HashMap, HashSet};

use super::span::{Header, SpanId};
use crate::hash::city_hash_pair;

/// Readers recognize a derived id by this start.
const PREFIX: [u8; 3] = [0x5e, 0x7b, 0xe7];

/// Returns the id of the server side. Several servers may answer one client. start: in microseconds.
pub fn derive_server_id(shared_id: &[u8], service: &[u8], start: u64) -> SpanId {
    let mut id = city_hash_pair(&[shared_id, &start.to_le_bytes()].concat(), service).to_le_bytes();
    id[..PREFIX.len()].copy_from_slice(&PREFIX);
    id
}

pub fn has_derived_id(span: &Header) -> bool {
    span.span_id.starts_with(&PREFIX) && span.span_id == derive_for(span, span.parent_id)
}

/// Makes servers the children of their clients, and the parents of their own children. Returns whether there are any.
///
/// shared: the positions of the spans whose ids another one has too.
pub fn link_shared_ids<'a>(headers: &mut [Header<'a>], shared: &[usize]) -> bool {
    let ids = |span: &Header<'a>| (span.tenant(), span.trace_id, span.span_id);
    let callers = HashSet::from_iter(shared.iter().map(|&at| &headers[at]).filter(|span| span.is_caller()).map(ids));
    for &position in shared {
        let span = &mut headers[position];
        if span.is_receiver() && callers.contains(&ids(span)) {
            (span.span_id, span.parent_id) = (derive_for(span, span.span_id), span.span_id);
        }
    }
    link_children(headers)
}

/// Gives each child the last server that began before it, or else the first one.
///
/// A child that has one already may change it, because a message can have a consumer that arrives later.
fn link_children<'a>(headers: &mut [Header<'a>]) -> bool {
    let key = |span: &Header<'a>, id: SpanId| (span.tenant(), span.trace_id, id, span.service());
    let (mut servers, mut shared_ids) = (HashMap::<_, Vec<_>>::default(), HashMap::default());
    for span in headers.iter().filter(|span| has_derived_id(span)) {
        servers.entry(key(span, span.parent_id)).or_default().push((span.start, span.span_id));
        shared_ids.insert(key(span, span.span_id), span.parent_id);
    }
    if servers.is_empty() {
        return false;
    }
    servers.values_mut().for_each(|own| own.sort_unstable());
    // A part of a span is its own parent.
    for span in headers.iter_mut().filter(|span| span.parent_id != span.span_id && !has_derived_id(span)) {
        let shared_id = shared_ids.get(&key(span, span.parent_id)).copied().unwrap_or(span.parent_id);
        if let Some(own) = servers.get(&key(span, shared_id)) {
            span.parent_id = own[own.partition_point(|&(start, _)| start <= span.start).saturating_sub(1)].1;
        }
    }
    true
}

fn derive_for(span: &Header, shared_id: SpanId) -> SpanId {
    derive_server_id(&shared_id, span.service(), span.start / 1000)
}
