SELECT groupArray(lower(hex(span_id))), kind, pairs, multiIf(system IN ('mysql', 'mariadb'), replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(text, {key0:String}, {key1:String}), {key2:String}, {key3:String}), {key4:String}, {key5:String}), {key6:String}, {key7:String}), {key8:String}, {key9:String}), {key10:String}, {key11:String}), {key12:String}, {key13:String}), system IN ('redis', 'valkey', 'memcached'), replaceRegexpAll(replaceRegexpAll(text, {key14:String}, {key15:String}), {key16:String}, {key17:String}), system IN ('mongodb', 'elasticsearch', 'opensearch'), replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(text, {key18:String}, {key19:String}), {key20:String}, {key21:String}), {key22:String}, {key23:String}), {key24:String}, {key25:String}), {key26:String}, {key27:String}), replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(replaceRegexpAll(text, {key28:String}, {key29:String}), {key30:String}, {key31:String}), {key32:String}, {key33:String}), {key34:String}, {key35:String}), {key36:String}, {key37:String}), {key38:String}, {key39:String}), {key40:String}, {key41:String})) AS statement
FROM
(
    SELECT
        span_id, kind, arrayFirst(v -> v != '', [attributes['db.system.name'], attributes['db.system']]) AS system,
        toValidUTF8(substringUTF8(arrayFirst(v -> v != '', [attributes['db.query.text'], attributes['db.statement'], attributes['db.query.summary']]), 1, 4096)) AS text,
        arrayMap(
            key -> (key::String, substringUTF8(attributes[key], 1, 256)),
            arrayFilter(key -> key IN ('rpc.grpc.status_code', 'rpc.response.status_code', 'rpc.status_code', 'http.response.status_code', 'http.status_code', 'messaging.destination.template', 'messaging.destination.name', 'messaging.destination', 'service.peer.name', 'peer.service', 'server.address', 'net.peer.name', 'peer.hostname', 'server.port', 'net.peer.port', 'url.full', 'http.url', 'url.path', 'http.target', 'http.host', 'rpc.service', 'upstream_cluster', 'db.system.name', 'db.system', 'db.namespace', 'db.name', 'db.collection.name', 'db.mongodb.collection'), mapKeys(attributes))
        ) AS pairs
    FROM all_spans
    WHERE trace_id IN {trace_ids:Array(FixedString(16))}
    ORDER BY (toUnixTimestamp64Nano(ts) + if(bitTest(marks, 0), 0, clock_offset))
    LIMIT 100000
)
WHERE text != '' OR notEmpty(pairs)
GROUP BY kind, pairs, statement
