import bakery
from celery import Celery

URL = f"redis://127.0.0.1:{bakery.PORT}"
app = Celery(broker=URL, backend=URL)
bake = app.task(bakery.bake)

if __name__ == "__main__":
    bake.delay().get()
