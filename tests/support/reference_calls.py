"""Reference of the calls between services, computed from spans in plain Python (docs/guides/service-map.md)."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field

from opentelemetry.proto.trace.v1.trace_pb2 import Status

from tests.support.reference_peers import is_empty, named_service, operation, peer, queue
from tests.support.reference_requests import with_nested_failures
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER

MINUTE = 60 * SECOND
Id = tuple[bytes, bytes]
_RECEIVING = ("receive", "process", "settle")


@dataclass(frozen=True)
class Ends:
    """Identifies an edge."""

    client: str
    client_type: str
    server: str
    server_type: str
    connection: str


@dataclass
class Reference:
    """Numbers of calls and durations in nanoseconds, by edge."""

    calls: Counter[Ends]
    errors: Counter[Ends]
    client_ns: dict[Ends, list[int]]
    server_ns: dict[Ends, list[int]]
    gap_ns: dict[Ends, list[int]]
    named: int = 0
    found: int = 0
    answers: dict[str, set[tuple[str, str]]] = field(default_factory=dict)  # services and connections, by address


def reference(spans, lookback=15, traces=None, sampled_ids=()):
    """Return the calls of pairs of service and span.

    The spans must be short, and arrive together. So all spans that refer to each other are matched.
    lookback: minutes. traces: return only calls whose callee, or without one whose caller, is in one of these.
    sampled_ids: the ids of sampled spans. Such a batch adds no calls for messages that have no span of their own.
    """
    return _Matching(with_nested_failures(list(spans)), lookback, traces, sampled_ids).result()


class _Matching:
    def __init__(self, spans, lookback, traces, sampled_ids):
        self._spans = spans
        self._lookback = lookback
        self._traces = traces
        self._sampled_ids = sampled_ids
        self._by_id = {(span.trace_id, span.span_id): (service, span) for service, span in spans}
        self._out = Reference(Counter(), Counter(), defaultdict(list), defaultdict(list), defaultdict(list))
        self._answered = set()  # client spans with a callee
        self._inside = defaultdict(list)  # client spans directly in client spans
        self._sending = defaultdict(list)  # spans that send a created message
        self._processed = set()  # receipts of messages that another span processes
        self._replaced = {}  # by span that has inner spans, the messages that it still adds: a "call" or a "wait"

    def result(self):
        for service, span in self._spans:
            self._mark_answered(service, span)
            self._mark_nested(service, span)
            self._note_answer(service, span)
        self._mark_processed()
        self._mark_replaced()
        for service, span in self._spans:
            if self._traces is None or span.trace_id in self._traces:
                self._callee(service, span)
                self._links(service, span)
                self._caller(service, span)
        return self._out

    def _find(self, trace_id, span_id):
        return self._by_id.get((trace_id, span_id))

    def _queue_times(self, sender, receiver):
        """Return the time in the queue, or none if the clock of the receiver is far behind."""
        waited = max(0, receiver.start_time_unix_nano - sender.end_time_unix_nano)
        return [waited] if waited or self._is_near(sender, receiver) else []

    def _gaps(self, caller, span):
        if caller.kind == PRODUCER:
            return self._queue_times(caller, span)
        return [max(0, _duration(caller) - _duration(span))]

    def _is_near(self, earlier, later):
        return -min(5, self._lookback) <= _minute(later) - _minute(earlier) <= self._lookback

    def _mark_answered(self, service, span):
        """Mark callers whose call is counted by its callee."""
        if _is_caller(span) or _settles(span) or (receives(span) and (queue(span) or _is_empty_poll(span))):
            return  # a receiver is called by the queue
        callers = [self._find(span.trace_id, span.parent_span_id)] if _has_parent(span) else []
        if receives(span):
            producers = [self._find(link.trace_id, link.span_id) for link in span.links]
            callers += [caller for caller in producers if caller and caller[1].kind == PRODUCER]
        for caller in callers:
            if caller and _is_caller(caller[1]) and (span.kind == SERVER or receives(span) or caller[0] != service):
                self._answered.add(_id(caller[1]))

    def _note_answer(self, service, span):
        """Note that a service answered at the address of its parent, and of the client spans around that."""
        if _is_caller(span) or _settles(span) or (receives(span) and (queue(span) or _is_empty_poll(span))):
            return
        parent = self._find(span.trace_id, span.parent_span_id) if _has_parent(span) else None
        if (
            not parent
            or not _is_caller(parent[1])
            or not (span.kind == SERVER or receives(span) or parent[0] != service)
        ):
            return
        client, caller = parent
        connection = "messaging" if receives(span) or caller.kind == PRODUCER else "rpc"
        if (
            connection == "rpc"
            and not _has_error(caller)
            and span.start_time_unix_nano > caller.end_time_unix_nano + 10**9
        ):
            return
        while True:
            if peer(caller)[0] in ("service", "external"):
                self._out.answers.setdefault(peer(caller)[1], set()).add((service, connection))
            outer = self._find(caller.trace_id, caller.parent_span_id)
            is_nested = _is_caller(caller) and operation(caller) != "create"
            if not (is_nested and outer and outer[0] == client and outer[1].kind in (CLIENT, PRODUCER)):
                return
            caller = outer[1]

    def _mark_nested(self, service, span):
        if not _is_caller(span) or operation(span) == "create":
            return
        outer = self._find(span.trace_id, span.parent_span_id)
        if outer and outer[1].kind in (CLIENT, PRODUCER):
            if outer[0] == service:
                self._inside[_id(outer[1])].append(span)
            elif _is_caller(outer[1]):
                self._answered.add(_id(outer[1]))
        if operation(span) == "send" and not is_empty(span):
            for link in span.links:
                creator = self._find(link.trace_id, link.span_id)
                if creator and creator[0] == service and _creates(creator[1]):
                    self._sending[_id(creator[1])].append(span)

    def _mark_processed(self):
        """Mark received messages that a span of the same service processes."""
        processing = [(service, span) for service, span in self._spans if _processes(span)]
        for service, span in self._spans:
            if not receives(span) or operation(span) != "receive":
                continue
            senders = {(link.trace_id, link.span_id) for link in span.links}
            parent = self._find(span.trace_id, span.parent_span_id) if _has_parent(span) else None
            if parent and parent[1].kind == PRODUCER:
                senders.add(_id(parent[1]))
            for other, process in processing:
                related = {(process.trace_id, process.parent_span_id) if process.parent_span_id else None}
                related |= {(link.trace_id, link.span_id) for link in process.links}
                targets = {_id(span), *senders} if queue(process) else set(filter(self._is_sender, senders))
                if other == service and self._is_near(span, process) and related & targets:
                    self._processed.add(_id(span))

    def _is_sender(self, span_id):
        return span_id in self._by_id and self._by_id[span_id][1].kind == PRODUCER

    def _mark_replaced(self):
        """Mark spans that process messages for which the same service has other spans."""
        processing = [(service, span) for service, span in self._spans if _processes(span)]
        references = {_id(span): _references(span) for _, span in processing}
        for service, span in processing:
            others = [other for name, other in processing if name == service and other is not span]
            others = [other for other in others if not queue(span) or queue(other) in (queue(span), "")]
            others = [other for other in others if other.start_time_unix_nano >= span.start_time_unix_nano]
            last = span.end_time_unix_nano
            if _linked(span) and not _has_error(span):
                last = (_minute(span) + self._lookback) * MINUTE
            others = [other for other in others if other.start_time_unix_nano <= last]
            inner = [other for other in others if _id(span) in _references(other)]
            sent = set(filter(self._is_sender, _references(span)))
            repeated = {message for outer in _references(span) for message in references.get(outer, ())}
            covered = {
                message
                for message in sent | set(_linked(span))
                for other in others
                if message in _references(other)
                and (queue(other) or message in sent)
                and (inner or (message not in repeated and _stands_for(other, span, message)))
            }
            if covered:
                remainder = () if span.span_id in self._sampled_ids else sent - covered
                self._replaced[_id(span)] = dict.fromkeys(remainder, "call")
            elif any(map(queue, inner)):
                has_waits = queue(span) and span.end_time_unix_nano // MINUTE == _minute(span)
                self._replaced[_id(span)] = dict.fromkeys(sent if has_waits else (), "wait")

    def _role(self, span, message, default):
        return self._replaced[_id(span)].get(message) if _id(span) in self._replaced else default

    def _callee(self, service, span):
        if _settles(span) or self._repeats_server_call(service, span):
            return
        if _is_caller(span) or _is_empty_poll(span):
            self._callee_of_client(service, span)
            return
        entry = span.kind == SERVER or receives(span)
        parent = self._find(span.trace_id, span.parent_span_id) if _has_parent(span) else None
        if entry and _has_parent(span):
            self._out.named += 1
            self._out.found += parent is not None
        role = self._role(span, _parent_id(span), "call")
        if _id(span) in self._processed or not role:
            return
        crosses = parent is not None and parent[0] != service
        by_caller = parent is not None and _is_caller(parent[1]) and (entry or crosses)
        sender = parent[1] if parent is not None and by_caller and parent[1].kind == PRODUCER else None
        name = queue(span) if receives(span) else ""
        if sender and name:
            self._between_queues(sender, name)
        name = name or (_queue_of(sender) if sender else "")
        if sender and role == "wait":
            ends = Ends(name, "messaging", service, "service", "messaging")
            self._out.gap_ns[ends].extend(self._queue_times(sender, span))
        elif name:
            waited = self._queue_times(sender, span) if sender else []
            self._add(
                Ends(name, "messaging", service, "service", "messaging"),
                _has_error(span),
                server=_duration(span),
                gap=waited,
            )
        elif parent is not None and by_caller:
            caller = parent[1]
            gap = self._gaps(caller, span)
            messaging = receives(span) or caller.kind == PRODUCER
            ends = Ends(parent[0], "service", service, "service", "messaging" if messaging else "rpc")
            self._add(
                ends,
                _has_error(span) or _has_error(caller),
                client=_duration(caller),
                server=_duration(span),
                gap=gap,
            )
        elif parent is not None and crosses and parent[1].kind not in (CLIENT, PRODUCER):
            connection = "messaging" if receives(span) else "rpc" if span.kind == SERVER else "internal"
            self._add(
                Ends(parent[0], "service", service, "service", connection), _has_error(span), server=_duration(span)
            )
        elif span.kind == SERVER and not span.parent_span_id:
            user = named_service(span) or "user"
            self._add(Ends(user, "user", service, "service", "rpc"), _has_error(span), server=_duration(span))

    def _repeats_server_call(self, service, span):
        def is_called_by_client(callee):
            parent = self._find(callee.trace_id, callee.parent_span_id)
            return parent is not None and parent[1].kind == CLIENT and _is_caller(parent[1])

        if span.kind == SERVER or receives(span) or not is_called_by_client(span):
            return False
        place = service, span.trace_id, span.parent_span_id, _minute(span)
        return any(
            (name, other.trace_id, other.parent_span_id, _minute(other)) == place and is_called_by_client(other)
            for name, other in self._spans
            if other.kind == SERVER and other.parent_span_id == span.parent_span_id
        )

    def _callee_of_client(self, service, span):
        """Add the call of a span of another service to a CLIENT or PRODUCER span."""
        parent = self._find(span.trace_id, span.parent_span_id) if span.parent_span_id else None
        if parent is None or parent[0] == service or not _is_caller(span) or operation(span) == "create":
            return
        caller = parent[1]
        if caller.kind == PRODUCER and _queue_of(caller):
            ends = Ends(_queue_of(caller), "messaging", service, "service", "messaging")
            self._add(ends, _has_error(span), server=_duration(span), gap=self._queue_times(caller, span))
        elif _is_caller(caller):
            gap = self._gaps(caller, span)
            ends = Ends(parent[0], "service", service, "service", "messaging" if caller.kind == PRODUCER else "rpc")
            self._add(
                ends,
                _has_error(span) or _has_error(caller),
                client=_duration(caller),
                server=_duration(span),
                gap=gap,
            )
        elif caller.kind not in (CLIENT, PRODUCER):
            self._add(
                Ends(parent[0], "service", service, "service", "internal"), _has_error(span), server=_duration(span)
            )

    def _links(self, service, span):
        if not receives(span) or operation(span) == "settle" or _id(span) in self._processed or _is_empty_poll(span):
            return
        link_ids = {(link.trace_id, link.span_id) for link in span.links}
        if _has_parent(span):
            link_ids.discard((span.trace_id, span.parent_span_id))
        for trace_id, span_id in link_ids:
            producer = self._find(trace_id, span_id)
            role = self._role(span, (trace_id, span_id), "wait")
            if producer is None or producer[1].kind != PRODUCER or not role:
                continue
            waited = self._queue_times(producer[1], span)
            if name := queue(span):
                self._between_queues(producer[1], name)
                ends = Ends(name, "messaging", service, "service", "messaging")
                self._out.gap_ns[ends].extend(waited)
                if role == "call":
                    self._add(ends, _has_error(span), server=_duration(span))
            elif name := _queue_of(producer[1]):
                ends = Ends(name, "messaging", service, "service", "messaging")
                self._add(ends, _has_error(span), server=_duration(span), gap=waited)
            else:
                ends = Ends(producer[0], "service", service, "service", "messaging")
                self._add(ends, _has_error(span), client=_duration(producer[1]), server=_duration(span), gap=waited)

    def _between_queues(self, sender, received):
        """Add a call between two destinations of one message, such as an exchange and its queue."""
        sent = _queue_of(sender)
        if sent and sent != received:
            self._add(Ends(sent, "messaging", received, "messaging", "messaging"), False)

    def _caller(self, service, span):
        if not _is_caller(span):
            return
        server_type, name = peer(span)
        sends = span.kind == PRODUCER and server_type == "messaging"
        if not name or self._is_covered(service, span) or (not sends and self._is_answered(span)):
            return
        connection = server_type if server_type in ("messaging", "database") else "external"
        sending = self._sending[_id(span)]
        has_error = _has_error(span) or any(map(_has_error, sending))
        duration = max(map(_duration, [span, *sending]))
        self._add(Ends(service, "service", name, server_type, connection), has_error, client=duration)

    def _is_answered(self, span):
        """Return whether the span, or a client span in it, called a service."""
        return _id(span) in self._answered or any(map(self._is_answered, self._inside[_id(span)]))

    def _is_covered(self, service, span):
        """Return whether the parent span counts the same call."""
        if any(span in sending for sending in self._sending.values()):
            return True
        outer = self._find(span.trace_id, span.parent_span_id) if span.parent_span_id else None
        if outer is None or outer[0] != service or outer[1].kind not in (CLIENT, PRODUCER):
            return False
        if operation(span) == "create":
            return False
        (outer_type, outer_name), (own_type, own_name) = peer(outer[1]), peer(span)
        if outer_type == "none" and _is_caller(outer[1]) and _id(outer[1]) not in self._answered:
            return False
        if own_type == "messaging":
            return outer_type == "messaging" and own_name == outer_name
        return own_type != "database" or outer_type == "database"

    def _add(self, ends, error, *, client=None, server=None, gap=()):
        self._out.calls[ends] += 1
        self._out.errors[ends] += error
        if client is not None:
            self._out.client_ns[ends].append(client)
        if server is not None:
            self._out.server_ns[ends].append(server)
        self._out.gap_ns[ends].extend(gap)


def _minute(span):
    return span.start_time_unix_nano // MINUTE


def _duration(span):
    return span.end_time_unix_nano - span.start_time_unix_nano


def _has_error(span):
    return span.status.code == Status.STATUS_CODE_ERROR


def _id(span):
    return span.trace_id, span.span_id


def receives(span):
    """Return whether a span receives messages. Current conventions use CLIENT spans for that."""
    return span.kind == CONSUMER or (span.kind == CLIENT and operation(span) in ("receive", "process"))


def _processes(span):
    is_empty_client = span.kind == CLIENT and is_empty(span)
    return receives(span) and operation(span) not in ("receive", "settle") and not is_empty_client


def _parent_id(span):
    return (span.trace_id, span.parent_span_id) if _has_parent(span) else None


def _linked(span):
    return [(link.trace_id, link.span_id) for link in span.links if (link.trace_id, link.span_id) != _parent_id(span)]


def _references(span):
    return {_parent_id(span), *_linked(span)} - {None}


def _stands_for(other, span, message):
    """Return whether another span, which does not refer to a span, is the call for one of its linked messages."""

    def is_in_batch(consumer):
        return consumer.kind == CONSUMER and len(_linked(consumer)) > 1 and message in _linked(consumer)

    if is_in_batch(span):
        return not is_in_batch(other)
    starts_during = other.start_time_unix_nano <= span.end_time_unix_nano
    return message in _linked(span) and message == _parent_id(other) and starts_during


def _is_caller(span):
    return span.kind in (CLIENT, PRODUCER) and not (span.kind == CLIENT and operation(span) in _RECEIVING)


def _settles(span):
    return span.kind in (CLIENT, CONSUMER) and operation(span) == "settle"


def _creates(span):
    return _is_caller(span) and operation(span) == "create"


def _is_empty_poll(span):
    """Return whether a span polled without receiving a message."""
    return receives(span) and operation(span) == "receive" and is_empty(span)


def _has_parent(span):
    """Return whether the parent can be the caller. CLIENT spans that receive messages are not called."""
    return bool(span.parent_span_id) and not (span.kind == CLIENT and receives(span))


def _queue_of(sender):
    server_type, name = peer(sender)
    return name if server_type == "messaging" else ""
