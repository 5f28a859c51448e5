"""Jobs of libraries without an integration, found with `sys.monitoring`.

When a worker calls the program's own function outside any span, that call is a job:

    huey.consumer   Worker.loop
    huey.api        Task.execute     func(*args, **kwargs)
    shop.tasks      send_mail        a job, with the span `shop.tasks.send_mail`
    shop.mail       render           none, because the program calls it, and within a span

`events` gets the calls from Python, `callers` says whether one is a job, and `calls` gives it a span. `workers` tells
workers from other libraries, and `failures` finds the exceptions that libraries catch within a span.
"""
