//! The roles of spans in calls between services (docs/reference/service-map.md).

use std::borrow::Cow;

use super::backends::BackendCallers;
use super::messaging::{Message, Operation};
use super::parents::Parents;
use super::peers::{PeerType, called_peer, named_client};
use super::span::{Kind, Span};
use crate::attributes::stored;

/// Bits of the column `sides`.
pub mod sides {
    /// The span calls its children.
    pub const CALLER: u8 = 1;
    /// The span may be called by its parent.
    pub const CALLEE: u8 = 2;
    /// The span receives messages from the spans that it links to, or sends the messages that these created.
    pub const LINKS: u8 = 4;
    /// The call repeats an earlier one.
    pub const RETRY: u8 = 8;
    /// The span answers its parent, but another span counts for the call.
    pub const REPEAT: u8 = 16;
    /// The span lasts as long as a connection.
    pub const STREAM: u8 = 32;
    /// The client has ended the RPC, at once or by a deadline.
    pub const CANCELLED: u8 = 64;
    /// A correction has given the call of the span to a descendant, so its peer does not count.
    pub const ENCLOSING: u8 = 128;
}

#[derive(Default)]
pub struct Call<'a> {
    pub sides: u8,
    pub operation: Operation,
    pub peer_type: PeerType,
    /// What the span calls, the queue that it receives from, or the caller that a root span names.
    pub peer: Cow<'a, [u8]>,
}

/// Returns the roles of a span.
pub fn classify<'a>(span: &Span<'a>, parents: &Parents<'a>, backend_callers: &BackendCallers) -> Call<'a> {
    let (header, attributes) = (&span.header, &span.content.attributes);
    // A caller of another service, or a call of this one, may be the parent of a call.
    let may_have_caller = || {
        let parent = parents.parent_in_resource(header);
        !span.is_root() && parent.is_none_or(|parent| backend_callers.contains_key(&parent.index))
    };
    let mut call = match header.kind {
        Kind::Client | Kind::Producer => outgoing_call(span, may_have_caller()),
        Kind::Consumer => received_message(span),
        _ if backend_callers.contains_key(&header.index) => {
            let (peer_type, peer) = called_peer(header, attributes, None);
            let is_callee = header.kind == Kind::Server || may_have_caller();
            Call {
                sides: sides::CALLER | side_if(sides::CALLEE, is_callee),
                operation: Operation::None,
                peer_type,
                peer,
            }
        }
        Kind::Server => incoming_call(span),
        Kind::Internal | Kind::Unspecified => {
            let may_be_called = !span.is_root() && !parents.has_parent_in_service(header);
            Call { sides: side_if(sides::CALLEE, may_be_called), ..Call::default() }
        }
    };
    if call.sides != 0 {
        call.sides |= side_if(sides::REPEAT, span.entry.repeats_call)
            | side_if(sides::STREAM, span.is_stream())
            | side_if(sides::CANCELLED, span.outcome.is_cancelled);
    }
    call
}

fn outgoing_call<'a>(span: &Span<'a>, may_have_caller: bool) -> Call<'a> {
    let attributes = &span.content.attributes;
    let message = Message::of(&span.header, &span.content);
    let operation = message.operation;
    let is_callee = match operation {
        Operation::Receive | Operation::Process => !message.is_empty_batch,
        Operation::Create | Operation::Settle => false,
        Operation::None | Operation::Send => may_have_caller,
    };
    let follows_links =
        matches!(operation, Operation::Send | Operation::Receive | Operation::Process) && !message.is_empty_batch;
    let is_retry = attributes.first_text(&["http.request.resend_count"]).is_some_and(|count| *count != *b"0");
    let sides = sides::CALLER
        | side_if(sides::CALLEE, is_callee)
        | side_if(sides::LINKS, follows_links && has_links(span))
        | side_if(sides::RETRY, is_retry);
    let (peer_type, peer) = called_peer(&span.header, attributes, message.queue);
    Call { sides, operation, peer_type, peer }
}

fn received_message<'a>(span: &Span<'a>) -> Call<'a> {
    let Message { operation, queue, is_empty_batch, .. } = Message::of(&span.header, &span.content);
    if operation == Operation::Settle || operation == Operation::Receive && is_empty_batch {
        return Call::default();
    }
    let sides = sides::CALLEE | side_if(sides::LINKS, has_links(span));
    let peer_type = if queue.is_some() { PeerType::Messaging } else { PeerType::None };
    Call { sides, operation, peer_type, peer: queue.unwrap_or_default() }
}

fn incoming_call<'a>(span: &Span<'a>) -> Call<'a> {
    let caller = if span.is_root() { named_client(&span.content.attributes) } else { None };
    let peer_type = if caller.is_some() { PeerType::Service } else { PeerType::None };
    Call { sides: sides::CALLEE, operation: Operation::None, peer_type, peer: caller.unwrap_or_default() }
}

fn has_links(span: &Span) -> bool {
    stored(&span.content.links).iter().any(|link| link.trace_id.len() == 16 && link.span_id.len() == 8)
}

fn side_if(side: u8, condition: bool) -> u8 {
    if condition { side } else { 0 }
}
