# What `spanhouse-run` and the server make of attributes. The key for hashes is KEY of otlp_values.py.
- rules:
  - drop: user.*, token
  sent:
    user.id: al
    user: al
    token: 5
    other: x
  stored:
    user: al
    other: x
- rules:
  - keep: header.accept
  - mask: header.*
  - drop: header.?
  sent:
    header.accept: json
    header.x:
    - a
    - b
    header.size: 5
  stored:
    header.accept: json
    header.x:
    - "***"
    - "***"
    header.size: "***"
- rules:
  - hash: "*"
  sent:
    text: al
    number: 42
    digits: "42"
    flag: true
    ratio: 0.5
  stored:
    text: 27ecf6a0f1ceacad
    number: 3b12d0412db185c9
    digits: 3b12d0412db185c9
    flag: 373b6419c193ac58
    ratio: b86375a7840c8543
- rules:
  - truncate: "*"
    to: 8
  - scrub: "*"
  sent:
    short: abc
    long: äöüäöüäöüäöü
    mail: to al@shop.example
    number: 1234567890
  stored:
    short: abc
    long: äöüäöüäö
    mail: to [mail
    number: 1234567890
- rules:
  - bucket: "*"
  sent:
    a: 73412
    b: -19
    c: 0.034
    d: text
    e: 0
    f: false
  stored:
    a: 50000
    b: -10
    c: 0.02
    d: "***"
    e: 0
    f: false
- rules:
  - ip_prefix: "*"
  sent:
    a: 203.0.113.9
    b: 2001:db8:1:2::9
    c: ::ffff:10.1.2.3
    d: host
    e: 10.0.0.010
    f: 7
  stored:
    a: 203.0.113.0/24
    b: 2001:db8:1::/48
    c: 10.1.2.0/24
    d: "***"
    e: "***"
    f: "***"
- rules:
  - url: url.*
  sent:
    url.full: https://al:secret@shop.example:8443/orders/4711;session=9/items?token=abc#top
    url.path: /users/al%40shop.example/0af7651916cd43dd/v2
    url.query: token=abc
    url.original: https://al:se/cret@shop.example/
  stored:
    url.full: https://shop.example:8443/orders/{id}/items
    url.path: /users/{id}/{id}/v2
    url.original: https://***/{id}/
- rules:
  - keep: exact
  - scrub: "*"
  sent:
    exact: al@shop.example
    message: card 4111 1111 1111 1111 of al@shop.example, not 4111 1111 1111 1112
    header: Bearer abcdefgh1234
    jwt: token eyJhbGciOiJIUzI1NiJ9.e30.c2ln
    address: postgres://al:secret@db/shop
    link: GET /callback?state=1&access_token=abc&x=2
    connections: jdbc:sqlserver://db;user=sa;password=hunter2 host=db passwd='hunter2' https://a/cb#id_token=hunter2
    encoded: GET /a?mail=al%40shop.example
    stack: at node_modules/express@4.18.2/lib
    json: "{\"text\":\"line\\nal@shop.example\"}"
    number: 4111111111111111
  stored:
    exact: al@shop.example
    message: card [card] of [mail], not 4111 1111 1111 1112
    header: Bearer [token]
    jwt: token [token]
    address: postgres://[password]@db/shop
    link: GET /callback?state=1&access_token=[token]&x=2
    connections: jdbc:sqlserver://db;user=sa;password=[token] host=db passwd='[token]' https://a/cb#id_token=[token]
    encoded: GET /a?mail=[mail]
    stack: at node_modules/express@4.18.2/lib
    json: "{\"text\":\"line\\n[mail]\"}"
    number: "[card]"
- rules:
  - drop: user.id
  - keep: user.plan
  - mask: user
  sent:
    user:
      id: 7
      plan: gold
      name: al
      tags:
      - a: b
  stored:
    user:
      plan: gold
      name: "***"
      tags:
      - a: "***"
- rules:
  - scrub: "*"
  sent:
    host: "{\"origin\":\"https://shop.example\",\"level\":\"error\",\"@version\":\"1\"}"
    port: "{\"origin\":\"http://db:5432\",\"status\":500,\"to\":\"al@shop.example\"}"
    quote: postgres://al:a"b@db/shop
  stored:
    host: "{\"origin\":\"https://shop.example\",\"level\":\"error\",\"@version\":\"1\"}"
    port: "{\"origin\":\"http://db:5432\",\"status\":500,\"to\":\"[mail]\"}"
    quote: postgres://[password]@db/shop
- rules:
  - scrub: "*"
  sent:
    fraction: "{\"seconds\":0.4111111111111111}"
    cards: v1.4111111111111111.4111111111111111 and 2.4111 1111 1111 1111
  stored:
    fraction: "{\"seconds\":0.4111111111111111}"
    cards: v1.[card].[card] and 2.[card]
- rules:
  - scrub: "*"
  sent:
    number: "{\"id\":4111111111111111,\"note\":\"paid, 4111111111111111, today\"}"
  stored:
    number: "{\"id\":\"[card]\",\"note\":\"paid, [card], today\"}"
