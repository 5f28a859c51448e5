//! Requests that are the same piece of work as another one. The more specific span counts:
//!
//! ```text
//! repeated                                  counts
//! SERVER   POST /mcp                        SERVER   tools/call forecast
//! CONSUMER orders process (four messages)   CONSUMER orders process, for each message
//! INTERNAL consume (a root span)            CONSUMER orders receive
//! ```

use std::slice;

use foldhash::{HashMap, HashSet};

use super::decoding::read_content;
use super::entries::{Entry, EntryType, MAX_ANCESTORS, find_outer_entry};
use super::loose_ends::{seeks, seeks_if};
use super::messaging::{Message, Operation, TEMPORARY_QUEUE};
use super::parents::Parents;
use super::span::{Content, Header, Kind, Link, SpanId, TraceId, marks};
use super::topics::{MCP, PROTOCOL};
use crate::attributes::{Attributes, stored};
use crate::conventions::{HTTP_METHOD, URL_PATH};
use crate::error::Result;
use crate::frames::{MILLISECOND, MINUTE};

/// A server may answer an HTTP request with 202, and only then start the operation.
const HANDOVER: u64 = 50 * MILLISECOND as u64;
/// The messages that a poll hands over to other traces start within this time after its end.
const MAX_HANDOVER_OF_MESSAGES: u64 = MINUTE as u64;
/// So many HTTP requests before and after the start of an MCP operation are compared with it.
const NEIGHBOURS: usize = 32;
/// A message has few spans, unless a sender gives all its messages one context.
const MAX_BATCHES_OF_MESSAGE: usize = 8;

struct Request<'a> {
    header: &'a Header<'a>,
    content: Content<'a>,
}

impl<'a> Request<'a> {
    fn read(header: &'a Header<'a>) -> Result<Self> {
        Ok(Self { header, content: read_content(header.message, Attributes::default())? })
    }

    fn has_failed(&self) -> bool {
        self.content.outcome(self.header.kind).has_failed
    }

    fn links(&self) -> impl Iterator<Item = (TraceId, SpanId)> {
        stored(&self.content.links).iter().filter_map(Link::ids)
    }

    /// Returns the links that may lead to a span of the same process.
    fn local_links(&self) -> impl Iterator<Item = (TraceId, SpanId)> {
        stored(&self.content.links).iter().filter(|link| !link.is_remote()).filter_map(Link::ids)
    }

    /// Returns the ids of the parent and of the linked spans.
    fn references(&self) -> impl Iterator<Item = (TraceId, SpanId)> {
        let parent = (!self.header.is_root()).then_some((self.header.trace_id, self.header.parent_id));
        parent.into_iter().chain(self.links())
    }
}

pub fn mark_repeats<'a>(headers: &'a [Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) -> Result<()> {
    mark_transports(headers, entries, parents)?;
    mark_outer_consumers(headers, entries, parents)?;
    fail_receipts(headers, entries, parents)
}

/// Lets some requests count instead of another. They take over its failure, unless one of them explains it.
fn replace(repeated: &Request, successors: &[&Request], entries: &mut [Entry]) {
    entries[repeated.header.index].entry_type = EntryType::Repeated;
    let has_inherited_failure = entries[repeated.header.index].marks & marks::REQUEST_FAILURE != 0;
    if (repeated.has_failed() || has_inherited_failure) && !successors.iter().any(|request| request.has_failed()) {
        // A batch fails as a whole, whereas a job ends with the failure of its last message.
        let last = successors.iter().max_by_key(|request| (request.header.end, request.header.index));
        let failed =
            if repeated.header.is_receiver() { successors } else { last.map(slice::from_ref).unwrap_or_default() };
        failed.iter().for_each(|request| entries[request.header.index].marks |= marks::REQUEST_FAILURE);
    }
}

/// Pairs each MCP operation with one HTTP request of its process.
///
/// The parent of an operation comes from the message, and that of its HTTP request from the headers. The conventions
/// connect both with a link, which SDKs omit. They can even be in different traces.
fn mark_transports<'a>(headers: &'a [Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) -> Result<()> {
    let read_servers = |is_selected: &dyn Fn(&Header) -> bool| {
        let servers = headers.iter().filter(|span| span.kind == Kind::Server && is_selected(span));
        servers.filter(|span| entries[span.index].begins_work()).map(Request::read).collect::<Result<Vec<_>>>()
    };
    let mut operations = read_servers(&|span| span.has_topic(MCP))?;
    if operations.is_empty() {
        return Ok(());
    }
    let mut transports = read_servers(&|span| span.has_topic(PROTOCOL) && !span.has_topic(MCP) && span.role.is_none())?;
    let text = |request: &Request<'a>, keys: &[&str]| request.content.attributes.first_text(keys).unwrap_or_default();
    transports.retain(|request| *text(request, HTTP_METHOD) == *b"POST");
    operations.retain(|request| *text(request, &["network.transport"]) != *b"pipe");
    let order = |request: &Request| (request.header.scope.resource.id, request.header.start);
    transports.sort_by_key(order);
    operations.iter().for_each(|operation| entries[operation.header.index].seeks |= seeks::SERVERS_NEARBY);

    let is_linked = |operation: &Request, transport: &Request| {
        operation.references().any(|ids| ids == (transport.header.trace_id, transport.header.span_id))
    };
    // An agent can call its own tools while it answers a request.
    let is_own_call = |operation: &Request<'a>| parents.has_parent_in_service(operation.header);
    let is_in_trace = |operation: &Request<'a>, transport: &Request| {
        operation.header.trace_id == transport.header.trace_id && !is_own_call(operation)
    };
    let has_mcp_path = |operation: &Request<'a>, transport: &Request<'a>| {
        let path = text(transport, &[URL_PATH, &["http.route"]].concat());
        let is_mcp =
            path.split(|byte| b"/?".contains(byte)).any(|part| matches!(part, b"mcp" | b"message" | b"messages"));
        is_mcp && !is_own_call(operation)
    };
    for is_pair in [&is_linked as &dyn Fn(&Request<'a>, &Request<'a>) -> bool, &is_in_trace, &has_mcp_path] {
        operations.retain(|operation| {
            let (header, position) =
                (operation.header, transports.partition_point(|other| order(other) < order(operation)));
            let neighbours = transports[position.saturating_sub(NEIGHBOURS)..].iter().take(2 * NEIGHBOURS);
            let transport = neighbours
                .filter(|other| entries[other.header.index].entry_type != EntryType::Repeated)
                .filter(|other| can_carry(other.header, header) && is_pair(operation, other))
                .min_by_key(|other| other.header.start.abs_diff(header.start));
            transport.map(|transport| replace_transport(transport, operation, entries, parents)).is_none()
        });
    }
    operations.iter().for_each(|operation| entries[operation.header.index].seeks |= seeks::TRANSPORT);
    Ok(())
}

fn can_carry(transport: &Header, operation: &Header) -> bool {
    let times = transport.start.saturating_sub(HANDOVER)..=transport.end.saturating_add(HANDOVER);
    transport.scope.resource.id == operation.scope.resource.id
        && transport.tenant() == operation.tenant()
        && times.contains(&operation.start)
}

fn replace_transport<'a>(transport: &Request, operation: &Request<'a>, entries: &mut [Entry], parents: &Parents<'a>) {
    let header = operation.header;
    replace(transport, &[operation], entries);
    // If the client puts no context into its messages, only the HTTP request knows who has called.
    let knows_caller = !header.is_root() && !header.has_local_parent() && parents.parent_in_service(header).is_none();
    if knows_caller {
        entries[transport.header.index].repeats_call = true;
    } else {
        entries[header.index].repeats_call = true;
        entries[transport.header.index].marks |= marks::NESTED_FAILURE * u8::from(operation.has_failed());
    }
}

struct Consumer<'a> {
    request: Request<'a>,
    message: Message<'a>,
}

impl Consumer<'_> {
    /// Returns whether the span leaves its messages to others, which may start after its end.
    fn hands_over(&self) -> bool {
        self.message.operation == Operation::Receive || self.request.content.links.len() > 1
    }

    fn is_batch(&self) -> bool {
        self.hands_over() || self.request.content.attributes.first_text(&["messaging.batch.message_count"]).is_some()
    }

    fn contains(&self, inner: &Self) -> bool {
        let (span, inner_span) = (self.request.header, inner.request.header);
        let handover = match self.hands_over() {
            true if span.trace_id == inner_span.trace_id => u64::MAX,
            true => MAX_HANDOVER_OF_MESSAGES,
            false => 0,
        };
        let is_in_time = (span.start..=span.end.saturating_add(handover)).contains(&inner_span.start);
        let is_same_queue = self.message.destination().zip(inner.message.destination()).is_none_or(|(a, b)| a == b);
        let is_other_span = span.span_id != inner_span.span_id && span.has_service_of(inner_span);
        let refers_to_inner = self.request.references().any(|ids| ids == (inner_span.trace_id, inner_span.span_id));
        is_other_span
            && !refers_to_inner
            && is_in_time
            && is_same_queue
            && inner.message.operation != Operation::Receive
    }
}

/// Marks the CONSUMER spans and jobs whose messages have CONSUMER spans of their own.
fn mark_outer_consumers<'a>(headers: &'a [Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) -> Result<()> {
    let mut consumers = HashMap::default();
    let mut batches = HashMap::<_, Vec<usize>>::default();
    for header in headers.iter().filter(|span| span.kind == Kind::Consumer && span.role.is_none()) {
        let request = Request::read(header)?;
        let consumer = Consumer { message: Message::of(header, &request.content), request };
        if !consumer.message.is_idle {
            let messages = consumer.request.links().filter(|_| consumer.hands_over());
            messages.for_each(|ids| batches.entry(ids).or_default().push(header.index));
            let may_be_consumer = |(trace_id, id)| {
                parents.with_ids(header, trace_id, id).next().is_none_or(|span| span.kind == Kind::Consumer)
            };
            entries[header.index].seeks |=
                seeks_if(seeks::LINKED_CONSUMER, consumer.request.local_links().any(may_be_consumer))
                    | seeks_if(seeks::MESSAGES, consumer.hands_over() && consumer.request.links().next().is_some());
            consumers.insert(header.index, consumer);
        }
    }

    let mut inner_spans = HashMap::<usize, Vec<&Request>>::default();
    for inner in consumers.values() {
        let header = inner.request.header;
        let ancestor = find_outer_entry(header, entries, parents);
        let linked = inner.request.local_links().flat_map(|(trace_id, id)| parents.with_ids(header, trace_id, id));
        let messages = inner.request.references().filter(|_| !inner.hands_over());
        let batches =
            messages.filter_map(|ids| batches.get(&ids)).flat_map(|all| all.iter().take(MAX_BATCHES_OF_MESSAGE));
        let candidates = ancestor.into_iter().chain(linked).map(|span| span.index).chain(batches.copied());
        let outer_consumers =
            candidates.filter(|index| consumers.get(index).is_some_and(|outer| outer.contains(inner)));
        // A job that waits for a reply has other work than this message.
        let is_reply = inner.message.queue.as_deref() == Some(TEMPORARY_QUEUE);
        let job = ancestor.filter(|span| !span.is_receiver() && span.role.is_none());
        let job = job.filter(|job| header.start <= job.end && !is_reply);
        for index in HashSet::from_iter(outer_consumers.chain(job.map(|job| job.index))) {
            inner_spans.entry(index).or_default().push(&inner.request);
        }
    }
    // Outer spans come first, so that a failure passes through all levels.
    let mut outer_spans = Vec::from_iter(inner_spans);
    outer_spans.sort_by_key(|&(index, _)| (headers[index].start, depth(&headers[index], parents), index));
    for (index, inner) in outer_spans {
        let outer = Request::read(&headers[index])?;
        let is_single_message = consumers.get(&index).is_some_and(|consumer| !consumer.is_batch());
        if is_single_message && matches!(inner[..], [task] if task.header.duration() < outer.header.duration() / 2) {
            continue; // a task that runs another one
        }
        replace(&outer, &inner, entries);
        let is_poll = consumers.get(&index).is_some_and(|poll| poll.message.operation == Operation::Receive);
        if is_poll && inner.iter().any(|request| request.header.parent_id == outer.header.span_id) {
            // The poll only prepares the work of its children, so no rule or SLO should count it by its name.
            entries[index].entry_type = EntryType::None;
        }
    }
    Ok(())
}

fn depth<'a>(span: &Header<'a>, parents: &Parents<'a>) -> usize {
    parents.local_ancestors(span).take(MAX_ANCESTORS).count()
}

/// Brave's CONSUMER span only marks the receipt of a message. A child without a kind then does the work, and fails.
fn fail_receipts<'a>(headers: &'a [Header<'a>], entries: &mut [Entry], parents: &Parents<'a>) -> Result<()> {
    if headers.iter().all(|span| span.kind != Kind::Consumer) {
        return Ok(());
    }
    for span in headers.iter().filter(|span| span.kind <= Kind::Internal) {
        let consumer = parents.local_ancestors(span).next().filter(|parent| parent.kind == Kind::Consumer);
        if let Some(receipt) = consumer.filter(|parent| parent.end < span.end && parent.duration() < span.duration()) {
            entries[receipt.index].marks |= marks::REQUEST_FAILURE * u8::from(Request::read(span)?.has_failed());
        }
    }
    Ok(())
}
