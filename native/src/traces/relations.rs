//! What the other spans of its segment say about each span. Pairs can be in two traces, so this comes before the shards.

use foldhash::HashMap;

use super::backends::{BackendCallers, find_backend_callers, seek_children};
use super::calls::classify;
use super::entries::{Entry, find_entries};
use super::graphql::{Operation, find_operations};
use super::loose_ends::{mark_loose_ends, seeks_by_content};
use super::nested_servers::{InnerNames, nest_servers};
use super::overrides::Overrides;
use super::parents::Parents;
use super::parts::mark_failed_parts;
use super::repeats::mark_repeats;
use super::requests::{classify_request, request_name};
use super::span::{Content, Header, Span};
use crate::error::Result;

pub struct Relations<'a> {
    parents: Parents<'a>,
    entries: Vec<Entry>,
    inner_names: HashMap<usize, InnerNames<'a>>,
    graphql_operations: HashMap<usize, Operation>,
    backend_callers: BackendCallers,
    overrides: &'a Overrides,
}

impl<'a> Relations<'a> {
    pub fn find(headers: &'a [Header<'a>], overrides: &'a Overrides) -> Result<Self> {
        let parents = Parents::new(headers);
        let mut entries = find_entries(headers, &parents);
        mark_failed_parts(headers, &mut entries, &parents)?;
        let inner_names = nest_servers(headers, &mut entries, &parents)?;
        let graphql_operations = find_operations(headers, &mut entries, &parents)?;
        mark_repeats(headers, &mut entries, &parents)?;
        mark_loose_ends(headers, &mut entries, &parents);
        let backend_callers = find_backend_callers(headers, &parents)?;
        seek_children(headers, &backend_callers, &mut entries, &parents);
        Ok(Self { parents, entries, inner_names, graphql_operations, backend_callers, overrides })
    }

    /// Returns a span with its roles as a request and in calls.
    pub fn describe(&self, header: Header<'a>, content: Content<'a>) -> Span<'a> {
        let index = header.index;
        let mut span = Span::new(header, content, self.entries[index], self.overrides);
        span.call = classify(&span, &self.parents, &self.backend_callers);
        span.entry.seeks |= seeks_by_content(&span, &self.parents);
        if span.entry.begins_work() {
            span.class = classify_request(&span);
            span.request = request_name(&span, self.graphql_operations.get(&index), self.inner_names.get(&index));
        }
        span
    }
}
