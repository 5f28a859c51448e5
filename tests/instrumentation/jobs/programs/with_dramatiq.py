import sys

import bakery
import dramatiq
from bakery import order
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend


class OwnBroker(RedisBroker):
    def enqueue(self, message, *, delay=None):
        return super().enqueue(message, delay=delay)


RedisBroker(client=bakery.store)  # both classes are in use
results = Results(backend=RedisBackend(client=bakery.store), store_results=True)
broker = OwnBroker(client=bakery.store, middleware=[results, dramatiq.middleware.Retries(min_backoff=10)])
dramatiq.set_broker(broker)
bake = dramatiq.actor(bakery.bake, queue_name="oven")
burn = dramatiq.actor(bakery.burn, queue_name="oven", max_retries=0)
succeed_later = dramatiq.actor(bakery.succeed_later, queue_name="oven")
plain = bake.message(1, size="large").copy(message_id="plain")

if sys.argv[1] == "send":
    with order("plain"):
        broker.enqueue(message=plain)
        assert plain.options == {}
    with order("failure"):
        burn.send()
    with order("retry"):
        succeed_later.send()
    with order("delay"):
        bake.send_with_options(delay=500)
    with order("batch"):
        dramatiq.group([bake.message(), bake.message()]).run()
elif __name__ == "__main__":
    print(plain.get_result(block=True, timeout=900_000))
