"""Applications with default settings, and routes that keep them busy."""

import asyncio
import ctypes
import threading

import fastapi
import flask

import murmurate.fastapi
import murmurate.flask


def compute():
    """Holds the GIL for longer than the timeout, as a long call into C does, but leaves the CPU to other tests."""
    ctypes.PyDLL(None).usleep(2_200_000)


def fastapi_app():
    app = fastapi.FastAPI()
    checking = asyncio.Event()
    limit = murmurate.fastapi.limit("1/h", name="login", key=lambda _: checking.set() or "ann")

    @app.get("/login", dependencies=[fastapi.Depends(limit)])
    async def login():
        return "welcome"

    @app.get("/compute")
    async def compute_during_checks():
        await checking.wait()
        for _ in range(2):
            await asyncio.sleep(0)
            compute()

    @app.get("/pool")
    async def fill_pool():
        loop = asyncio.get_running_loop()
        jobs = [loop.run_in_executor(None, threading.Event().wait) for _ in range(40)]
        return sum(not job.done() for job in jobs)

    return app


def flask_app():
    app = flask.Flask(__name__)
    checking = threading.Event()

    @app.get("/login")
    @murmurate.flask.limit("1/h", name="login", key=lambda _: checking.set() or "ann")
    def login():
        return "welcome"

    @app.get("/compute")
    def compute_during_checks():
        checking.wait()
        for _ in range(2):
            compute()
            threading.Event().wait(0.0001)
        return ""

    @app.get("/pool")
    def fill_pool():
        import gevent.monkey

        pool = gevent.get_hub().threadpool
        pool.maxsize = 40
        jobs = [pool.spawn(gevent.monkey.get_original("time", "sleep"), 60) for _ in range(40)]
        return str(sum(not job.ready() for job in jobs))

    return app
