"""The HTTP server that shows the page of a run in progress, to those who have the secret token of its address."""

import hashlib
import re
import secrets
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, final
from urllib.parse import parse_qs

from ..runs.run import Run, RunDirectoryError
from ..storage.paths import is_local, listing, statuses
from ..storage.stored import Stored, directory_of
from .layout import Drawing, drawing_of
from .run_page import MOST_POINTS, page_of

_EVERY, _EVERY_REMOTE = 0.5, 3.0
"""The interval, in seconds, at which the files of a run are checked for changes: for a local and a remote run."""

_PATIENCE = 30.0
"""The time, in seconds, that the server waits for a run that does not exist yet."""

_QUIET = 3.0
"""The idle time, in seconds, after which the server stops once the run has ended. Open pages poll every second."""

_QUIET_IF_STALE = 30.0
"""The idle time, in seconds, after which the server stops if the run has ended but the last page is outdated.

It is longer than `_QUIET`, so that a slow browser has time to fetch the final page.
"""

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
"""The status, headers and body of an HTTP response."""


class WatchError(ValueError):
    """The page of a run cannot be served at the requested address.

    Unlike with `RunDirectoryError`, the run itself is valid.
    """


def watch_run(
    run: Stored,
    *,
    host: str = "127.0.0.1",
    port: int = 0,
    hosts: Iterable[str] = (),
    until_end: bool = False,
    on_start: Callable[[str], None] = lambda address: print(address, file=sys.stderr, flush=True),
    on_wait: Callable[[str], None] = lambda text: print(text, file=sys.stderr, flush=True),
) -> None:
    """Serves the live dashboard of a run until the process is interrupted.

    Other accounts on the machine can reach the port, so the address of the page ends with a new secret token.

    Arguments:
        run: a `Run`, its directory or its URL. The run may be finished, in progress or without records. If it does not
            exist yet, the server waits up to 30 s for it.
        host: the name or address to listen on.
        port: the port to listen on; 0 chooses a free one.
        hosts: further host names that browsers may use, such as the name of a proxy. The names `host`, `127.0.0.1` and
            `localhost` are always allowed.
        until_end: whether to stop once the run has ended and the open pages show its results.
        on_start: a callback that receives the address of the page, with its token, once it can be opened. By default it
            prints to standard error.
        on_wait: a callback that receives a message if the run does not exist yet. By default it prints to standard
            error.

    Raises:
        RunDirectoryError: `run` is not a run directory, is the directory of a study, or did not appear in time.
        WatchError: `host` is a wildcard, or the server cannot listen on the address.
    """
    if host in _ANYWHERE:
        raise WatchError(
            f"--host is {host!r}, expected a single name or address, because with a wildcard requests from other "
            "websites cannot be distinguished from yours; give the name or address that browsers will use"
        )
    try:
        named = f"[{host}]" if ":" in host else host
        page = _LivePage(_wait_for_run(run, on_wait), (named, *hosts))
        with _server(page, host, port) as server:
            on_start(f"http://{named}:{server.server_port}/?token={page.token}")
            quiet = time.monotonic()
            while not (until_end and time.monotonic() - quiet > (_QUIET_IF_STALE if page.stale else _QUIET)):
                server.handle_request()
                quiet = max(quiet, page.news if page.has_ended() else time.monotonic())
    except KeyboardInterrupt:
        return


def _wait_for_run(run: Stored, on_wait: Callable[[str], None]) -> Run:
    """Opens a run as soon as its directory contains an experiment. Until then the directory may be missing or empty.

    Raises:
        RunDirectoryError: the directory belongs to a study, contains something else, or still holds no run after 30
            seconds.
        StorageError: the installed packages cannot access the storage of the URL.
    """
    path, end = directory_of(run, "a Run"), float("inf")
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
        f"no run appeared in {path} within {_PATIENCE:g} s; start one with `nashgossip run … --out {path}`, or name "
        "another directory"
    )


@final
class _LivePage:
    """The page of a run. The page is rendered again when the files of the run change.

    Attributes:
        token: the secret that each request must have in its query.
        news: the time of the latest activity, from `time.monotonic`. An activity is a change of the run's files, or a
            request from a browser that shows an outdated page.
    """

    def __init__(self, run: Run, hosts: Iterable[str]) -> None:
        self._hosts = {host.lower() for host in (*_LOOPBACK, *hosts)}
        self.token = secrets.token_hex(16)
        self._run, self.news = run, time.monotonic()
        self._state, self._shown, self._text = "", "", b""
        self._polled = self._due = float("-inf")
        self._drawing: Drawing | None = None
        self._lock = threading.Lock()

    def reply(self, path: str, host: str, etag: str | None) -> _Reply:
        """Returns the response to an HTTP request. `etag` identifies the version of the page that the browser shows.

        Requests for an unknown host name are rejected, which protects against DNS rebinding. The page is served at
        every path that ends in `/`, because a proxy may forward its own path prefix.
        """
        if re.sub(r":\d+$", "", host).lower() not in self._hosts:
            return _reply(400, b"the requested host name is not allowed; add it with --allow-host NAME\n")
        path, _, query = path.partition("?")
        tokens = parse_qs(query).get("token", ())
        if not any(secrets.compare_digest(token.encode(), self.token.encode()) for token in tokens):
            return _reply(403, b"the token is missing or wrong; use the whole address that nashgossip watch printed\n")
        if not path.endswith("/"):
            return _reply(404, b"not found; the only page is /\n")
        with self._lock:  # one request at a time, because rendering a large run takes seconds and much memory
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
        """Whether the run has changed since its page was last rendered. It is False before the first rendering."""
        return self._shown not in ("", self._state)

    def has_ended(self) -> bool:
        """Returns whether the results of the run have been written."""
        with self._lock:
            ended = self._run.ended  # before the poll, so that the state is at least as new as this answer
            self._poll()
        return ended

    def _poll(self) -> None:
        """Checks the run's files for changes, by updating a hash of their names, sizes and modification times."""
        if time.monotonic() - self._polled > (_EVERY if is_local(self._run.path) else _EVERY_REMOTE):
            self._run.refresh()
            folders = (self._run.folder, *(self._run.folder / name for name in ("records", "logs", "sheets")))
            files = [file for folder in folders for file in sorted(folder.glob("*")) if file.suffix != ".html"]
            text = ";".join(f"{file} {stat.st_size} {stat.st_mtime}" for file, stat in statuses(files).items())
            state, self._polled = hashlib.sha256(text.encode()).hexdigest()[:16], time.monotonic()
            if state != self._state:
                self._state, self.news = state, time.monotonic()

    def _render(self) -> None:
        begun = time.monotonic()
        if self._drawing is None or -1 in self._drawing.columns:
            self._drawing = drawing_of(self._run)
        self._text = page_of(self._run, self._drawing, live=self._state).encode("utf-8", "replace")
        self._shown = self._state
        # Large runs are rendered less often, so that rendering takes at most a quarter of the time.
        self._due = time.monotonic() + 3 * (time.monotonic() - begun)


def _server(page: _LivePage, host: str, port: int) -> ThreadingHTTPServer:
    """Returns a server that answers GET requests with `page.reply`, and supports no other method."""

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
            """Suppresses the logging of requests."""

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        timeout = _EVERY

    try:
        return Server((host, port), Handler)
    except (OSError, OverflowError) as error:
        raise WatchError(
            f"cannot listen on {host}:{port}: {error}; choose another --port, or 0 for a free one"
        ) from None


def _reply(status: int, body: bytes, kind: str = "text/plain") -> _Reply:
    return status, {**_HEADERS, "Content-Type": f"{kind}; charset=utf-8", "Content-Length": str(len(body))}, body
