//! Calls of databases and models by spans that are neither CLIENT nor PRODUCER.
//!
//! Such a span calls its database or model, unless a span below it calls one too. An ORM's span around three statements
//! is then three calls. Across segments, `spanhouse_calls` applies this rule to a span and its children at once, and a
//! correction to all its descendants.

use foldhash::HashMap;

use super::decoding::read_content;
use super::entries::{Entry, MAX_ANCESTORS};
use super::loose_ends::seeks;
use super::parents::Parents;
use super::peers::{Backend, find_backend};
use super::span::{Header, Kind};
use super::topics::BACKEND;
use crate::attributes::Attributes;
use crate::conventions::{DB_OPERATION, DB_QUERY};
use crate::error::Result;

const OPERATION_KEYS: [&[&str]; 3] = [DB_QUERY, DB_OPERATION, &["gen_ai.operation.name", "openinference.span.kind"]];

/// What these spans call, by their index.
pub type BackendCallers = HashMap<usize, Backend>;

pub fn find_backend_callers<'a>(headers: &'a [Header<'a>], parents: &Parents<'a>) -> Result<BackendCallers> {
    let candidates = || headers.iter().filter(|span| span.has_topic(BACKEND) && span.kind != Kind::Consumer);
    let mut callers = BackendCallers::default();
    if candidates().all(Header::is_caller) {
        return Ok(callers);
    }
    let mut calls = Vec::new();
    for span in candidates() {
        let content = read_content(span.message, Attributes::default())?;
        let has_operation = OPERATION_KEYS.iter().any(|keys| content.attributes.first_text(keys).is_some());
        // Applications note on a request which database or model it uses, also if it does not get that far.
        let is_call = has_operation || span.kind != Kind::Server;
        if let Some((backend, _)) = find_backend(span, &content.attributes).filter(|_| is_call) {
            calls.push((span, backend, has_operation));
            callers.extend((!span.is_caller()).then_some((span.index, backend)));
        }
    }
    for (span, backend, has_operation) in calls {
        // Such a span may only open a connection. Matching knows these, and then leaves the call to the parent.
        let may_be_bookkeeping = backend == Backend::Database && !has_operation;
        let ancestors = parents.local_ancestors(span).take(MAX_ANCESTORS).skip(usize::from(may_be_bookkeeping));
        for ancestor in ancestors.filter(|ancestor| ancestor.span_id != span.span_id) {
            if callers.get(&ancestor.index) == Some(&backend) {
                callers.remove(&ancestor.index);
            }
        }
    }
    Ok(callers)
}

/// Notes that the children of these callers, and those of the spans within them, may be in other segments.
pub fn seek_children<'a>(
    headers: &'a [Header<'a>],
    callers: &BackendCallers,
    entries: &mut [Entry],
    parents: &Parents<'a>,
) {
    if callers.is_empty() {
        return;
    }
    for span in headers.iter().filter(|span| !span.is_caller()) {
        let mut lineage = std::iter::once(span).chain(parents.local_ancestors(span).take(MAX_ANCESTORS));
        if lineage.any(|member| callers.contains_key(&member.index)) {
            entries[span.index].seeks |= seeks::CHILDREN;
        }
    }
}
