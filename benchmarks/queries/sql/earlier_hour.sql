-- Copies the spans of an hour and their summaries to an earlier hour, as other traces.
INSERT INTO spans_v2
SELECT * REPLACE (ts - toIntervalHour({hours:UInt32}) AS ts, sipHash128(trace_id, {hours:UInt32}) AS trace_id)
FROM (SELECT * FROM spans_v2 WHERE tenant = {tenant:String} AND ts >= {start:UInt32} AND ts < {start:UInt32} + 3600);

INSERT INTO trace_index
SELECT * REPLACE (
    toDate(t.last - toIntervalHour({hours:UInt32})) AS day, sipHash128(trace_id, {hours:UInt32}) AS trace_id, first - toIntervalHour({hours:UInt32}) AS first,
    last - toIntervalHour({hours:UInt32}) AS last, ended - toIntervalHour({hours:UInt32}) AS ended)
FROM (SELECT * FROM trace_index WHERE tenant = {tenant:String} AND first >= {start:UInt32} AND first < {start:UInt32} + 3600) AS t;

INSERT INTO red_1m
SELECT * REPLACE (
    minute - toIntervalHour({hours:UInt32}) AS minute, first_seen - toIntervalHour({hours:UInt32}) AS first_seen,
    last_seen - toIntervalHour({hours:UInt32}) AS last_seen)
FROM (SELECT * FROM red_1m WHERE tenant = {tenant:String} AND minute >= {start:UInt32} AND minute < {start:UInt32} + 3600);

INSERT INTO resource_edges_1m
SELECT * REPLACE (minute - toIntervalHour({hours:UInt32}) AS minute)
FROM (SELECT * FROM resource_edges_1m WHERE tenant = {tenant:String} AND minute >= {start:UInt32} AND minute < {start:UInt32} + 3600);

INSERT INTO resource_requests_1m
SELECT * REPLACE (minute - toIntervalHour({hours:UInt32}) AS minute, latest - toIntervalHour({hours:UInt32}) AS latest)
FROM (SELECT * FROM resource_requests_1m WHERE tenant = {tenant:String} AND minute >= {start:UInt32} AND minute < {start:UInt32} + 3600);

INSERT INTO service_edges_1m
SELECT * REPLACE (minute - toIntervalHour({hours:UInt32}) AS minute, 0 AS announced)
FROM (SELECT * FROM service_edges_1m WHERE tenant = {tenant:String} AND stamp > 0 AND minute >= {start:UInt32} AND minute < {start:UInt32} + 3600)
