SELECT
    (['service.name'], [concat('worker-', toString(number % 12))]) AS resource,
    'job' AS scope, {received_at:UInt64} + number * 100000 AS start, unhex({trace:String}) AS trace_id,
    reinterpretAsFixedString(cityHash64(number)) AS span_id,
    if(number = 0, toFixedString('', 8), reinterpretAsFixedString(cityHash64(intDiv(number - 1, 4)))) AS parent_span_id,
    concat('POST /step/', toString(number % 50)) AS name, ['server', 'client', 'internal'][1 + number % 3] AS kind,
    1000000 + cityHash64(number) % 50000000 AS duration, number % 97 = 0 AS failed,
    (
        ['http.request.method', 'http.route', 'url.full', 'http.response.status_code', 'server.address', 'step.rows'],
        ['POST', '/step/{id}', concat('http://worker.internal:8080/step/', toString(number)), '200', 'worker.internal', toString(number % 5000)]
    ) AS attributes
FROM numbers({spans:UInt64})
