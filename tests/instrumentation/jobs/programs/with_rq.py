import sys
import time
from datetime import timedelta

from bakery import bake, burn, order, store, succeed_later
from rq import Queue, Retry

queue = Queue("oven", connection=store)

if sys.argv[1] == "send":
    with order("plain"):
        queue.enqueue(bake, 1, size="large", job_id="plain", meta={"shelf": 2})
    with order("failure"):
        queue.enqueue(burn)
    with order("retry"):
        queue.enqueue(succeed_later, retry=Retry(1, interval=1))
    with order("delay"):
        queue.enqueue_in(timedelta(seconds=1), bake)
    with order("batch"):
        queue.enqueue_many([Queue.prepare_data(bake), Queue.prepare_data(bake, depends_on="plain")])
else:
    while not (job := queue.fetch_job("plain")).is_finished:
        time.sleep(0.1)
    assert job.meta == {"shelf": 2}
    print(job.return_value())
