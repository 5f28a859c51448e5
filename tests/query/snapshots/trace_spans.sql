SELECT
    hex(trace_id), toUnixTimestamp64Nano(ts), clock_offset, marks, hex(span_id), hex(parent_span_id), service, name,
    kind::Int8, duration, status::Int8, status_message, resource_id,
    scope_name, scope_version, scope_attribute_types, scope_schema_url, attributes, attribute_types,
    trace_state, flags, dropped_attributes, dropped_events, dropped_links,
    events, arrayMap(
        l -> (hex(l.1), hex(l.2), l.trace_state, l.attributes, l.attribute_types, l.dropped_attributes, l.flags),
        links), scope_attributes.size0
FROM all_spans
PREWHERE trace_id IN {trace_ids:Array(FixedString(16))}
