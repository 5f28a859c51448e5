-- The pair with the value | separates the pairs of wrappers from those of the line. Its key is not UTF-8, so no member has it.
ALTER TABLE log_lines_mv MODIFY QUERY
WITH
    '\\d{4}-\\d\\d-\\d\\dT[\\d:.Z+-]+ std(?:out|err) [FP]' AS runtime_prefix,
    ['formattedMessage', 'message', 'msg', '@m', 'RenderedMessage', 'Message', '@message', 'MESSAGE', '@mt', 'MessageTemplate', 'record.message', 'event', 'log'] AS message_keys,
    text -> if(length(text) > 65536, replaceRegexpOne(toValidUTF8(substring(text, 1, 65536)), '\\x{FFFD}$', ''), text) AS cut,
    text -> if(
        match(text, concat('^', runtime_prefix, '(?: |$)')),
        arrayZip(['time', 'stream', 'logtag', 'log'], arrayMap(field -> toJSONString(field), arrayPushBack(arrayResize(splitByChar(' ', text, 3), 3), replaceRegexpOne(text, '^(?:[^ ]+ ?){3}', '')))),
        JSONExtractKeysAndValuesRaw(multiIf(ascii(text) IN (9, 10, 13, 32, 123), text, match(text, '^\\x{FEFF}[ \\t\\r\\n{]'), substring(text, 4), ''))) AS parse_line,
    pair -> match(pair.2, concat('^"(?:\\{[ \\\\]*"[\\w@]|', runtime_prefix, ' )')) AS has_inner_line,
    pairs -> arrayFirstIndex(
        (m, has_message, is_shipped) -> multiIf(m.1 = 'log', startsWith(m.2, '"') AND NOT has_message AND (is_shipped OR has_inner_line(m)), m.1 = 'MESSAGE' OR m.1 = 'message' AND is_shipped, has_inner_line(m), 0),
        pairs,
        arrayWithConstant(length(pairs), arrayExists(m -> startsWith(m.2, '"') AND m.1 IN arrayPopBack(message_keys), pairs)),
        arrayWithConstant(length(pairs), length(pairs) = 1 OR arrayExists(key -> substringIndex(key, '.', 1) IN ('stream', 'source_type', 'kubernetes', 'container_id', 'container_name', 'input'), pairs.1))) AS wrapper_at,
    (list, at) -> arrayConcat(arraySlice(list, 1, at - 1), arraySlice(list, at + 1)) AS without,
    -- The state is (pairs of the wrappers, line, pairs of the line, whether a line was cut).
    state -> arrayMap(
        at -> if(at = 0, state, arrayMap(
            line -> (arrayConcat(state.1, without(state.3, at)), line.1, parse_line(line.1), state.4 OR line.2),
            arrayMap(text -> (cut(text), length(text) > 65536), [JSONExtractString(state.3[at].2)]))[1]),
        [wrapper_at(state.3)])[1] AS unwrap
SELECT
    record,
    resource_keys,
    arrayConcat(sent_items, if(map_at > 0, without(map_members, map_at), map_members)) AS outer_items,
    length(sent_items) AS sent,
    sent + if(map_at > 0, length(map_members) - 1, 0) AS before_json,
    if(is_in_text, arrayConcat(state.1, [(char(255), '|')], state.3), outer_pairs) AS pairs,
    multiIf(is_wrapped, replaceRegexpOne(if(is_in_text, state.2, outer_text), '\\r?\\n$', ''), is_map, arrayStringConcat(arrayMap(m -> concat(m.1, '=', m.2), arrayFilter(m -> m.3 IN ('s', 'b', 'i', 'd'), map_members)), ' '), outer_text) AS text,
    is_map,
    map_at OR is_in_text AS is_wrapped,
    map_members[map_at].4 OR state.4 AS is_cut
FROM
(
    SELECT *, arrayFold((earlier, step) -> unwrap(earlier), range(2 * is_in_text), (arraySlice(outer_pairs, 1, 0), '', if(is_in_text, outer_pairs, []), 0)) AS state
    FROM
    (
        SELECT *, wrapper_at(outer_pairs) > 0 AS is_in_text
        FROM
        (
            SELECT * EXCEPT (text), if(map_at > 0, map_members[map_at].2, text) AS outer_text, parse_line(outer_text) AS outer_pairs
            FROM (SELECT *, wrapper_at(arrayMap(m -> (m.1, if(m.3 = 's', concat('"', m.2), '')), map_members)) AS map_at FROM log_bodies_in)
        )
    )
);
