//! GraphQL operations, which give a name and an outcome to the request that runs them.

use std::sync::LazyLock;

use foldhash::HashMap;
use memchr::memmem::Finder;

use super::decoding::read_content;
use super::entries::{Entry, find_outer_entry};
use super::loose_ends::{seek_ancestors, seeks};
use super::parents::Parents;
use super::span::{Content, Header, Status, marks};
use crate::attributes::Attributes;
use crate::error::Result;

const RESOLVER_KEYS: [&str; 5] =
    ["graphql.field.name", "graphql.field.path", "graphql.path", "graphql.field.id", "graphql.request.query"];
static MENTIONS_GRAPHQL: LazyLock<Finder> = LazyLock::new(|| Finder::new("graphql"));

pub struct Operation {
    /// Such as `query Menu`.
    pub name: Vec<u8>,
    start: u64,
}

/// Marks the requests in which an operation or a resolver has failed, and returns the operations by the index of their
/// request. Of a batch, the first one gives the name.
pub fn find_operations<'a>(
    headers: &[Header<'a>],
    entries: &mut [Entry],
    parents: &Parents<'a>,
) -> Result<HashMap<usize, Operation>> {
    let mut operations = HashMap::<usize, Operation>::default();
    // The span of a GraphQL client has the same attributes.
    for span in headers.iter().filter(|span| !span.is_caller() && MENTIONS_GRAPHQL.find(span.message).is_some()) {
        let content = read_content(span.message, Attributes::default())?;
        let name = operation_name(span, &content);
        if name.is_none() && content.attributes.first_text(&RESOLVER_KEYS).is_none() {
            continue;
        }
        let request =
            if entries[span.index].begins_work() { Some(span) } else { find_outer_entry(span, entries, parents) };
        // Some instrumentations record the exception of an operation, but leave its status unset.
        let has_exception =
            content.status == Status::Unset && content.events.iter().any(|event| event.name == b"exception");
        let has_failed = content.outcome(span.kind).has_failed || has_exception;
        let Some(request) = request else {
            if has_failed || name.is_some() {
                seek_ancestors(span, seeks::OLD_PARENT, entries, parents);
            }
            continue;
        };
        entries[request.index].marks |= marks::REQUEST_FAILURE * u8::from(has_failed);
        let is_first = operations.get(&request.index).is_none_or(|other| span.start < other.start);
        if let Some(name) = name.filter(|_| is_first) {
            operations.insert(request.index, Operation { name, start: span.start });
        }
    }
    Ok(operations)
}

fn operation_name(span: &Header, content: &Content) -> Option<Vec<u8>> {
    let text = |key| content.attributes.first_text(&[key]);
    match (text("graphql.operation.type"), text("graphql.operation.name")) {
        (Some(kind), Some(name)) => Some([&kind.to_ascii_lowercase()[..], b" ", &name].concat()),
        (Some(kind), None) => Some(kind.to_ascii_lowercase()),
        (None, Some(name)) => Some(name.into_owned()),
        // Strawberry has the operation only in the name of its span.
        (None, None) => span.name.starts_with(b"GraphQL Query").then(|| span.name.to_vec()),
    }
}
