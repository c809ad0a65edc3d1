"""The server that shows the page of a run while it is played."""

import asyncio
import hashlib
import re
import socket
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Iterable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, final

from ...topology.old_names import forward_moved_names
from ..runs.run import Run, RunDirectoryError
from ..storage.paths import RunPath, is_local, listing, run_path
from .figures import Drawing, drawing_of
from .run_page import MOST_POINTS, page_of

_EVERY, _EVERY_REMOTE = 0.5, 3.0
"""Seconds between two polls of the files of a run."""

_PATIENCE = 30.0
"""Seconds for which a run that is not there yet is waited for."""

_QUIET = 3.0
"""Seconds without news after which all open pages show the end: they ask every second."""

_QUIET_IF_STALE = 30.0
"""The same if a page was served and none has the end yet: it may be closed, or only slow."""

_LOOPBACK = ("127.0.0.1", "localhost")
_ANYWHERE = ("", "0.0.0.0", "::", "*")

_HEADERS = {
    "Cache-Control": "no-store",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}

_Reply = tuple[int, dict[str, str], bytes]
"""Status, headers and body."""


class WatchError(ValueError):
    """A run cannot be watched at the address that was asked for.

    Not `RunDirectoryError`: the run is fine.
    """


def watch_run(
    run: RunPath | str,
    *,
    host: str = "127.0.0.1",
    port: int = 0,
    hosts: Iterable[str] = (),
    until_end: bool = False,
    on_start: Callable[[str], None] = lambda address: None,
    on_wait: Callable[[str], None] = lambda text: print(text, file=sys.stderr, flush=True),
) -> None:
    """Serves the page of a run until it is interrupted.

    Arguments:
        run: a run directory, or its URL. The run may have ended, go on, have no record yet, or begin within 30 s.
        host: name or address to listen on.
        port: of the address; 0 takes a free one.
        hosts: names under which browsers may ask, besides `host`, `127.0.0.1` and `localhost`: that of a proxy.
        until_end: stop once the run has ended and the pages that are open show its results.
        on_start: called with the address of the page once it can be opened.
        on_wait: called with a sentence if there is no run yet; writes it to standard error if left out.

    Raises:
        RunDirectoryError: `run` is none, or that of a study, or has not come.
        WatchError: nothing can listen on that address.
    """
    if host in _ANYWHERE:
        raise WatchError(
            f"--host is {host!r}, which names no one address, so that requests of foreign pages could not be told from "
            "yours; give the name or address that browsers will ask for"
        )
    try:
        named = f"[{host}]" if ":" in host else host
        page = _LivePage(_wait_for_run(run, on_wait), (named, *hosts))
        with _server(page, host, port) as server:
            on_start(f"http://{named}:{server.server_port}/")
            quiet = time.monotonic()
            while not (until_end and time.monotonic() - quiet > (_QUIET_IF_STALE if page.stale else _QUIET)):
                server.handle_request()
                quiet = max(quiet, page.news if page.has_ended() else time.monotonic())
    except KeyboardInterrupt:
        return


def watch_app(run: RunPath | str, *, hosts: Iterable[str] = ()) -> Callable[..., Awaitable[None]]:
    """The page of a run as an ASGI application, for a server of your own.

    Arguments:
        run: a run directory, or its URL.
        hosts: names or addresses under which browsers may ask, besides `127.0.0.1` and `localhost`.

    Raises:
        RunDirectoryError: `run` is none.
    """
    page = _LivePage(Run.existing(run, MOST_POINTS), hosts)

    async def app(scope: dict[str, Any], receive: Any, send: Callable[[dict[str, Any]], Awaitable[None]]) -> None:
        if scope["type"] != "http":
            raise ValueError(f"a request of type {scope['type']!r} came, expected http")
        request = {name: value.decode("latin-1") for name, value in scope["headers"]}
        host, etag = request.get(b"host", ""), request.get(b"if-none-match")
        status, headers, body = await asyncio.to_thread(page.reply, scope["path"], host, etag)
        raw = [(name.lower().encode(), value.encode()) for name, value in headers.items()]
        await send({"type": "http.response.start", "status": status, "headers": raw})
        await send({"type": "http.response.body", "body": body})

    return app


def _wait_for_run(run: RunPath | str, on_wait: Callable[[str], None]) -> Run:
    """A run, as soon as its directory says what is played; it may be missing, or empty, for a while.

    Raises:
        RunDirectoryError: it is that of a study, or of something else, or has not come.
        StorageError: nothing here can reach the storage of the URL.
    """
    path, end = run_path(run), float("inf")
    while time.monotonic() < end:
        try:
            return Run.existing(path, MOST_POINTS)
        except RunDirectoryError:
            if (path / "study.yaml").is_file():
                raise RunDirectoryError(
                    f"{path} is the directory of a study, and runs are watched one by one; `nashgossip report {path}` "
                    "makes a page of its trials so far"
                ) from None
            if path.exists() and not (path.is_dir() and not listing(path)):
                raise
        if end == float("inf"):
            on_wait(f"there is no run in {path} yet; waiting for it for at most {_PATIENCE:g} s")
            end = time.monotonic() + _PATIENCE
        time.sleep(_EVERY if is_local(path) else _EVERY_REMOTE)
    raise RunDirectoryError(
        f"no run has come to {path} in {_PATIENCE:g} s; begin one with `nashgossip run … --out {path}`, or name "
        "another directory"
    )


@final
class _LivePage:
    """The page of a run as it is now.

    Attributes:
        news: when the files last changed, or a browser last asked for a page that it lacked, by `time.monotonic`.
    """

    def __init__(self, run: Run, hosts: Iterable[str]) -> None:
        self._hosts = {host.lower() for host in (*_LOOPBACK, *hosts)}
        self._run, self.news = run, time.monotonic()
        self._state, self._shown, self._text = "", "", b""
        self._polled = self._due = float("-inf")
        self._drawing: Drawing | None = None
        self._lock = threading.Lock()

    def reply(self, path: str, host: str, etag: str | None) -> _Reply:
        """Answers a request; `etag` is the state of the run that the browser shows.

        Requests that name another host are refused, so that no foreign page can have its own name lead here (DNS
        rebinding). The page is that of any folder, as a proxy may pass on the path under which it shows the page.
        """
        if re.sub(r":\d+$", "", host).lower() not in self._hosts:
            return _reply(400, b"this server does not know the name it was asked under; --allow-host NAME adds one\n")
        if not path.partition("?")[0].endswith("/"):
            return _reply(404, b"there is one page, /\n")
        with self._lock:  # one at a time: a large run takes seconds and memory
            try:
                self._poll()
                if self._state != self._shown and time.monotonic() >= self._due:
                    self._render()
            except (ValueError, OSError) as error:
                return _reply(500, f"{error}\n".encode())
            if etag != self._state:  # this browser gets a new page, or waits for one that is not due yet
                self.news = time.monotonic()
            return (304, _HEADERS, b"") if etag == self._shown else _reply(200, self._text, "text/html")

    @property
    def stale(self) -> bool:
        """Whether a page was drawn, and the run has changed since."""
        return self._shown not in ("", self._state)

    def has_ended(self) -> bool:
        """Whether the results of the run are there."""
        with self._lock:
            ended = self._run.ended  # before the poll, so that the state is at least as new as this answer
            self._poll()
        return ended

    def _poll(self) -> None:
        """Updates the state: a hash of the names, sizes and times of the run's files."""
        if time.monotonic() - self._polled > (_EVERY if is_local(self._run.path) else _EVERY_REMOTE):
            self._run.refresh()
            folders = (self._run.folder, *(self._run.folder / name for name in ("records", "logs", "sheets")))
            files = [file for folder in folders for file in listing(folder) if file.suffix != ".html"]
            stats = [(str(file), file.stat()) for file in files if file.is_file()]
            text = ";".join(f"{name} {stat.st_size} {stat.st_mtime}" for name, stat in stats)
            state, self._polled = hashlib.sha256(text.encode()).hexdigest()[:16], time.monotonic()
            if state != self._state:
                self._state, self.news = state, time.monotonic()

    def _render(self) -> None:
        begun = time.monotonic()
        if self._drawing is None or -1 in self._drawing.columns:
            self._drawing = drawing_of(self._run)
        self._text = page_of(self._run, self._drawing, live=self._state).encode("utf-8", "replace")
        self._shown = self._state
        # Large runs are drawn less often, so that drawing takes a quarter of the time at most.
        self._due = time.monotonic() + 3 * (time.monotonic() - begun)


def _server(page: _LivePage, host: str, port: int) -> ThreadingHTTPServer:
    """A server that answers GET with `page.reply`, and nothing else."""

    class Handler(BaseHTTPRequestHandler):
        server_version, sys_version = "nashgossip", ""
        timeout = 30

        def do_GET(self) -> None:
            etag = self.headers.get("If-None-Match")
            status, headers, body = page.reply(self.path, self.headers.get("Host", ""), etag)
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *arguments: Any) -> None:
            """Requests are not logged."""

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        timeout = _EVERY

    try:
        return Server((host, port), Handler)
    except (OSError, OverflowError) as error:
        raise WatchError(
            f"{host}:{port} cannot be listened on: {error}; choose another --port, or 0 for a free one"
        ) from None


def _reply(status: int, body: bytes, kind: str = "text/plain") -> _Reply:
    return status, {**_HEADERS, "Content-Type": f"{kind}; charset=utf-8", "Content-Length": str(len(body))}, body


forward_moved_names(__name__)
