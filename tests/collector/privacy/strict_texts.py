"""Texts that only resemble personal data, and others with what the preset makes of them in an attribute."""

HARMLESS = [
    *["celery@w1.internal", "getty@tty1.service", "restic@home.timer", "rabbit@mq-0.mq.shop.svc.cluster.local"],
    *["/gin@v1.9.1/context.go:174", ".pnpm/next@14.1.0_react@18.2.0/a.js", "render@app.min.js:1:2", "/logo@2x.png"],
    *["akka://orders@10.0.3.7:2552", "git@github.com:a/b.git", "postgres://shop@db.example.com/a"],
    *["SET password=?,updated_at=?", "WHERE user_id = $1 AND email = %(email)s", "password=:password", "token=null"],
    *["ON o.user_id = u.id", 'ON "o"."user_id" = "u"."id"', "user_id = ANY($1)", "SET password = '?'"],
    *["Client(token=settings.token)", "login(password=password)", "token = read_token()", "if user_id == 5:"],
    '  File "a.py", line 3, in f\n    login(password=text)',
    *["GET /users/{user_id:int}", "sendEmail=false first_token=0.42", "Unexpected token: x", "--token is missing"],
    *["Bearer authentication failed", "Basic Authentication", "AUTH failed", "auth middleware"],
    *["chunk_-5120398476610284732", "4000787030002 bytes", "offset -4111111111111111"],
]
PERSONAL = {
    "zq7@shop.photography, zq7@shop.com.json, zq7@163.com, zq7@shop.de_cart": "[mail], [mail], [mail], [mail]",
    '{"password" : "zq7", "user": {"id": 7, "a": 1}}': '{"password" : "***", "user": {"id": "***", "a": 1}}',
    'exit code 1: {"user": {"name": "zq7 zq7': 'exit code 1: {"user": {"name": "***"',
    r'body="{\"password\": \"a\\\"zq7\", \"a\": 1}"': r'body="{\"password\": \"***\", \"a\": 1}"',
    "{'user_id': 'zq7'} { token: 'zq7' } {UserID:zq7}": "{'user_id': '***'} { token: '***' } {UserID:***}",
    "user.id=zq7,plan=pro": "user.id=***,plan=pro",
    "User(username=zq7.doe, password=a,zq7)": "User(username=***, password=***)",
    "f(secret=zq7) secret=zq7,a=1": "f(secret=[token]) secret=[token],a=1",
    "SET password = 'a''zq7' WHERE id = 1": "SET password = '***' WHERE id = 1",
    "CREATE USER a IDENTIFIED BY 'zq7'": "CREATE USER a IDENTIFIED BY '[token]'",
    "app --password zq7 ['--api-key', 'zq7']": "app --password [token] ['--api-key', '[token]']",
    "403 for https://maps.example/geo?key=zq7a&sig=zq7b": "403 for https://maps.example/geo?key=***&sig=***",
    "Cookie: a=zq7; b=zq7 sent": "Cookie: [token] sent",
    "password=$zq7 username=@zq7": "password=*** username=***",
    "AUTH zq7": "AUTH [token]",
    "HELLO 3 AUTH al zq7": "HELLO 3 AUTH [token]",
    "Bearer abcdefgh": "Bearer [token]",
    "6205 5000 0000 0000 004, 4111 1111 1111 1111 123, card 4222222222222": "[card], [card] 123, card [card]",
}
