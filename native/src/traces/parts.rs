//! The *parts* of a Zipkin span: tags and annotations that a reporter sends before or after the span, with its id.
//!
//! ```text
//! span                           id   outcome
//! SERVER   GET /cart             b2   has failed, because of its part
//! INTERNAL with the tag `error`  b2   counts nowhere
//! ```

use foldhash::HashMap;

use super::decoding::read_content;
use super::entries::Entry;
use super::parents::{MAX_SPANS_WITH_ONE_ID, Parents};
use super::shared_ids::has_derived_id;
use super::span::{Header, Status, marks};
use crate::attributes::Attributes;
use crate::error::Result;

/// Marks the spans that have failed by one of their parts.
pub fn mark_failed_parts<'a>(headers: &'a [Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) -> Result<()> {
    // The part of such a server has the id that the server shared with its client.
    let mut servers = HashMap::<_, Vec<_>>::default();
    for server in headers.iter().filter(|span| has_derived_id(span)) {
        servers.entry((server.trace_id, server.parent_id)).or_default().push(server);
    }
    for part in headers.iter().filter(|span| span.may_be_part()) {
        let with_derived_id = servers.get(&(part.trace_id, part.span_id)).into_iter().flatten().copied();
        let candidates =
            parents.with_ids(part, part.trace_id, part.span_id).chain(with_derived_id.take(MAX_SPANS_WITH_ONE_ID));
        let whole_spans = candidates.filter(|span| !span.may_be_part() && span.has_service_of(part));
        if let Some(span) = whole_spans.min_by_key(|span| (span.start.abs_diff(part.start), span.span_id)) {
            let (content, entry) = (read_content(part.message, Attributes::default())?, &mut entries[span.index]);
            entry.marks |= marks::NESTED_FAILURE * u8::from(content.outcome(span.kind).has_failed);
            entry.has_nested_error_status |= content.status == Status::Error;
        }
    }
    Ok(())
}
