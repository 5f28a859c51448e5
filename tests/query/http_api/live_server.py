import socket
import threading
from contextlib import contextmanager

import uvicorn

from tests.support.polling import MAX_SECONDS, eventually


@contextmanager
def serving(config):
    """Run uvicorn in a thread and return the URL."""
    server = uvicorn.Server(config)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]})
        thread.start()
        try:
            eventually(lambda: server.started)
            yield f"http://127.0.0.1:{port}"
        finally:
            server.should_exit = True
            thread.join(MAX_SECONDS)
