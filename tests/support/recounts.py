"""The time from which the requests of a tenant count by today's rules, as a migration records it."""


def record_recount(store, tenant, unix_milliseconds):
    sql = "INSERT INTO recounts SELECT {tenant:String}, toDateTime({at:UInt32})"
    store.command(sql, {"tenant": tenant, "at": unix_milliseconds // 1000})
