//! SERVER spans within another request of their service, such as that of a GraphQL operation in an HTTP request.

use foldhash::HashMap;

use super::decoding::read_content;
use super::entries::{Entry, EntryType, MAX_ANCESTORS, find_outer_entry, is_within, speaks_protocol};
use super::parents::Parents;
use super::span::{Header, Kind, Status, marks};
use super::topics::MCP;
use crate::attributes::Attributes;
use crate::error::Result;

/// What nested spans know about their request.
#[derive(Default)]
pub struct InnerNames<'a> {
    /// Next.js has no `http.route` in the outer span.
    pub route: Option<Vec<u8>>,
    pub mcp_operation: Option<&'a [u8]>,
}

/// Corrects the entries of nested spans and of their requests. Returns names by the index of their request.
pub fn nest_servers<'a>(
    headers: &'a [Header<'a>],
    entries: &mut [Entry],
    parents: &Parents<'a>,
) -> Result<HashMap<usize, InnerNames<'a>>> {
    let mut outer_spans = HashMap::<usize, &Header>::default();
    for span in headers.iter().filter(|span| span.kind == Kind::Server && !span.is_root()) {
        if let Some(outer) = find_outer_entry(span, entries, parents).filter(|outer| is_within(span, outer)) {
            outer_spans.insert(span.index, outer);
        }
    }

    let mut names = HashMap::<usize, InnerNames>::default();
    for (span, &outer) in headers.iter().filter_map(|span| Some((span, outer_spans.get(&span.index)?))) {
        let outward = std::iter::successors(Some(outer), |span| outer_spans.get(&span.index).copied());
        let request = outward.take(MAX_ANCESTORS).last().unwrap_or(outer);
        if outer_spans.contains_key(&request.index) {
            continue; // the ids form a cycle
        }
        entries[span.index].marks |= marks::NESTED_SERVER;
        entries[span.index].entry_type = if speaks_protocol(span) { EntryType::Nested } else { EntryType::None };

        let by_parts = entries[span.index];
        let (content, entry) = (read_content(span.message, Attributes::default())?, &mut entries[request.index]);
        entry.marks |= marks::NESTED_FAILURE * u8::from(content.outcome(span.kind).has_failed);
        entry.marks |= by_parts.marks & marks::NESTED_FAILURE;
        entry.has_nested_error_status |= content.status == Status::Error || by_parts.has_nested_error_status;
        if let Some(route) = content.attributes.first_text(&["http.route"]) {
            names.entry(request.index).or_default().route.get_or_insert_with(|| route.into_owned());
        }
        if span.has_topic(MCP) {
            names.entry(request.index).or_default().mcp_operation.get_or_insert(span.name);
        }
    }
    Ok(names)
}
