//! The bits of `trace_index.uses`, which say which rarely filled columns the spans of a trace need.

use super::span::Span;
use crate::attributes::dropped;

pub fn used_columns(span: &Span) -> u16 {
    let (content, scope) = (&span.content, span.header.scope);
    let drop_counts = [
        content.attributes.dropped(),
        dropped(&content.events, content.dropped_events),
        dropped(&content.links, content.dropped_links),
    ];
    let is_used = [
        !content.status_message.is_empty(),
        !content.events.is_empty(),
        !content.links.is_empty(),
        !scope.attributes.stored().is_empty(),
        !scope.schema_url.is_empty(),
        !content.trace_state.is_empty(),
        drop_counts != [0; 3],
        span.marks != 0 || span.clock_offset() != 0,
        // No column, but another table.
        span.header.is_archived,
    ];
    is_used.iter().enumerate().map(|(bit, &is_set)| u16::from(is_set) << bit).sum()
}
