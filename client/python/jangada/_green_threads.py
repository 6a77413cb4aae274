"""Programs whose threads are greenlets. A wait within gRPC would stop all of them, unless gRPC knows of it."""

import functools
import importlib
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc

from ._errors import JangadaError

# gRPC waits in gevent's pool of real threads: one for each call, and one for each connection that has streams.
# The pool starts them on demand. With its default of 10, streams could take them all, also from the program's resolver.
POOL_THREADS = 256


def _has_gevent_threads() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return bool(monkey and monkey.is_module_patched("threading"))


def _has_eventlet_threads() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return bool(patcher and patcher.is_monkey_patched("thread"))


_HAS_GEVENT_LOCKS = _has_gevent_threads()  # a lock that was made before the patch does not exclude other greenlets


@functools.cache
def _make_grpc_cooperate() -> None:
    importlib.import_module("grpc.experimental.gevent").init_gevent()
    pool = importlib.import_module("gevent").get_hub().threadpool
    pool.maxsize = max(pool.maxsize, POOL_THREADS)


def prepare_grpc() -> None:
    """Call it before a channel is made. It raises where a call would freeze the process."""
    if _has_eventlet_threads():
        raise JangadaError("gRPC cannot run on the threads of eventlet; use gevent, threads or processes",
                           "UNSUPPORTED")
    if not _has_gevent_threads():
        return
    if not _HAS_GEVENT_LOCKS:
        raise JangadaError("gevent has patched the threads after jangada was imported; call gevent.monkey.patch_all() "
                           "before that import, or start gunicorn without --preload", "UNSUPPORTED")
    _make_grpc_cooperate()


def make_keeper() -> object:
    """An object that keeps gRPC from shutting down, and never connects or listens."""
    # Under gevent a thread waits within gRPC while any channel is open. A child that inherits this wait cannot exit.
    return grpc.server(ThreadPoolExecutor(1)) if _has_gevent_threads() else grpc.insecure_channel("127.0.0.1:1")


def let_threads_leave_grpc(seconds: float) -> None:
    """Call it once all channels are closed."""
    if _make_grpc_cooperate.cache_info().currsize:
        gevent = importlib.import_module("gevent")
        with gevent.Timeout(seconds, False):
            gevent.get_hub().threadpool.join()
