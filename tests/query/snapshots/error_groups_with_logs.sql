SELECT
    lower(hex(sipHash64(service, type, message, frames))) AS id,
    service::String AS service, type, message, frames,
    argMax(substringUTF8(full_text, 1, 1024), ts) AS example,
    count() AS count,
    toString(toUnixTimestamp64Nano(min(ts))) AS first_seen,
    toString(toUnixTimestamp64Nano(max(ts))) AS last_seen,
    arraySort(groupUniqArray(source)) AS sources,
    groupUniqArrayIf(1000)(resource_id, source = 'spans') AS resources,
    groupUniqArrayIf(1000)(resource_id, source = 'logs') AS log_resources,
    arraySort(groupUniqArrayIf(10)(name::String, source = 'spans')) AS operations,
    arrayMap(pair -> lower(hex(pair.2)), arraySlice(arrayDistinct(
        groupArraySortedIf(50)((-toUnixTimestamp64Nano(ts), trace_id), notEmpty(trace_id))), 1, 5)) AS traces,
    sumMap(map(intDiv(toUnixTimestamp64Nano(ts), {step:Int64}) * {step:Int64}, 1::UInt64)) AS by_step,
    count() OVER () AS total,
    sum(count) OVER () AS exceptions
FROM (
    SELECT
        *,
        replaceRegexpAll(substringUTF8(full_text, 1, 1024), {variable:String}, '?') AS message,
        arrayMap(f -> replaceRegexpOne(f, '", line [0-9]+, in ', ' '), extractAll(stack, {python:String})) AS python,
        arraySlice(if(empty(python), extractAll(stack, {others:String}), arrayReverse(python)), 1, 3) AS frames
    FROM (
    SELECT
        service, ts, trace_id, resource_id,
        event.attributes['exception.type'] AS type,
        if(event.attributes['exception.message'] = '', status_text, event.attributes['exception.message']) AS full_text,
        event.attributes['exception.stacktrace'] AS stack,
        name, 'spans' AS source
    FROM (SELECT service, name, ts, trace_id, resource_id, events, status_message AS status_text FROM all_spans WHERE has(events.name, 'exception') AND (service = {q0:String} AND NOT ((((mapContains(attributes, {q1:String}) AND match(attributes[{q1:String}], {q2:String}))) OR ((mapContains(attributes, {q3:String}) AND ifNull(toFloat64OrNull(attributes[{q3:String}]) > {q4:Float64}, 0))) OR (((mapContains(attributes, {q5:String}) AND ifNull(toFloat64OrNull(attributes[{q5:String}]) = {q6:Float64}, 0)) OR (mapContains(attributes, {q5:String}) AND attributes[{q5:String}] IN ({q7:String})))))) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND attributes[{q8:String}] = {q9:String}) AND status IN ({q10:String}, {q11:String}) AND duration >= {q12:UInt64} AND (mapContains(attributes, {q13:String}) OR (NOT mapContains(attributes, {q13:String}) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND mapContains(attributes, {q13:String}))))))
    ARRAY JOIN arrayFilter(e -> e.name = 'exception', events) AS event
    UNION ALL
    SELECT *, '' AS name, 'logs' AS source FROM (
    SELECT
        service, ts, trace_id, resource_id,
        if(sent_type = '', parsed[1], sent_type) AS type,
        multiIf(sent_text != '', sent_text, parsed[2] != '', parsed[2], line) AS full_text,
        stack
    FROM
    (
        SELECT *, arrayFirst(groups -> notEmpty(groups), [
            extractGroups(traceback, {after_frames:String}), extractGroups(head, {own_line:String}),
            extractGroups(head, {within_line:String}), extractGroups(head, {last_line:String})]) AS parsed
        FROM
        (
            SELECT
                service, ts, trace_id, resource_id,
                attributes['exception.type'] AS sent_type,
                attributes['exception.message'] AS sent_text,
                attributes['exception.stacktrace'] AS sent_stack,
                sent_stack = '' AND match(body, '\n[ \t|]+(at|File) ') AS is_in_body,
                if(is_in_body, body, sent_stack) AS stack,
                if(is_in_body, '', substringIndex(body, '\n', 1)) AS line,
                if(sent_type = '' OR sent_text = '', stack, '') AS unparsed,
                splitByString('Traceback (most recent call last):', unparsed) AS parts,
                if(length(parts) > 1, parts[-1], '') AS traceback,
                replaceRegexpOne(parts[1], {frames:String}, '') AS head
            FROM logs
            WHERE tenant = {tenant:String} AND ts >= fromUnixTimestamp64Nano({from:Int64}, 'UTC') AND ts < fromUnixTimestamp64Nano({to:Int64}, 'UTC')
    AND toStartOfFiveMinutes(ts) BETWEEN toStartOfFiveMinutes(fromUnixTimestamp64Nano({from:Int64}, 'UTC')) AND toStartOfFiveMinutes(fromUnixTimestamp64Nano({to:Int64}, 'UTC')) AND service = {service:String} AND (bitAnd(marks, 64) != 0 OR has(attributes.keys, 'exception.message'))
        )
    )
    WHERE (type != '' OR sent_text != '' OR sent_stack != '')
        AND cityHash64(service, if(empty(trace_id), toString(toUnixTimestamp(ts)), hex(trace_id)), extract(type, '[^.$+]*$')) NOT IN (
        SELECT cityHash64(service, place, arrayJoin(arrayFilter(text -> text != '', [
            extract(event.attributes['exception.type'], '[^.$+]*$'), event.attributes['exception.message']])))
        FROM
        (
            SELECT service, trace_id, arrayJoin(arrayFilter(e -> e.name = 'exception', events)) AS event
            FROM all_spans
            PREWHERE tenant = {tenant:String} AND has(events.name, 'exception') AND service = {service:String}
                AND ts >= fromUnixTimestamp64Nano({from:Int64} - 300000000000, 'UTC')
                AND ts < fromUnixTimestamp64Nano({to:Int64} + 300000000000, 'UTC')
        )
        ARRAY JOIN arrayPushBack(
            arrayMap(n -> toString(intDiv(event.time, 1000000000) + n), [-1, 0, 1]), hex(trace_id)) AS place)
        AND cityHash64(service, if(empty(trace_id), toString(toUnixTimestamp(ts)), hex(trace_id)), full_text) NOT IN (
        SELECT cityHash64(service, place, arrayJoin(arrayFilter(text -> text != '', [
            extract(event.attributes['exception.type'], '[^.$+]*$'), event.attributes['exception.message']])))
        FROM
        (
            SELECT service, trace_id, arrayJoin(arrayFilter(e -> e.name = 'exception', events)) AS event
            FROM all_spans
            PREWHERE tenant = {tenant:String} AND has(events.name, 'exception') AND service = {service:String}
                AND ts >= fromUnixTimestamp64Nano({from:Int64} - 300000000000, 'UTC')
                AND ts < fromUnixTimestamp64Nano({to:Int64} + 300000000000, 'UTC')
        )
        ARRAY JOIN arrayPushBack(
            arrayMap(n -> toString(intDiv(event.time, 1000000000) + n), [-1, 0, 1]), hex(trace_id)) AS place)))
)
GROUP BY service, type, message, frames
ORDER BY id IN {stored:Array(String)} DESC, count DESC, id
LIMIT {limit:UInt32}
