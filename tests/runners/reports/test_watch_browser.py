"""The live view in a browser: it follows the run until the slider is moved, and asks nobody but its own server."""

import re
import sys
import threading
import time
from collections.abc import Callable, Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from subprocess import PIPE, Popen
from typing import Any

import numpy as np
import pytest

from nashgossip.runners import Run, build_game, load_experiment, play
from nashgossip.runners.engines import PlayerView
from nashgossip.runners.evaluation import Record
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.runs import RecordWriter, RunWriter

from ...browsers import open_page

pytestmark = pytest.mark.slow
PIXELS = "() => document.getElementById('graph').toDataURL()"
PLAN = load_experiment("ring", ["topology.arguments.n=6"])
GAME = build_game(PLAN)

STOPPED = ("ERR_CONNECTION_", "ERR_SOCKET_NOT_CONNECTED", "ERR_EMPTY_RESPONSE", "status of 502")
"""What a browser says of a server that has just stopped, before, while or after it asked."""


@pytest.fixture
def run(tmp_path: Path) -> Run:
    directory = Run(tmp_path / "run")
    RunWriter(directory).describe(dump_experiment(PLAN), GAME, PLAN.seed)
    return directory


@pytest.fixture
def server(run: Run) -> Iterator[tuple[Popen[str], str]]:
    """The command, and the address that it prints."""
    command = [sys.executable, "-m", "nashgossip.runners", "watch", str(run.path), "--until-end"]
    command += ["--allow-host", "lab.example"]
    with Popen(command, stderr=PIPE, text=True) as process:
        assert process.stderr is not None
        address = re.fullmatch(r"watch: (http://127\.0\.0\.1:\d+/\?token=\w{32})\n", process.stderr.readline())
        assert address is not None
        yield process, address[1]
        process.kill()


@pytest.fixture
def proxy(server: tuple[Popen[str], str]) -> Iterator[str]:
    """The address under which a reverse proxy that is known as lab.example shows the page."""
    behind = server[1].split("/")[2]

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            inside, path = HTTPConnection(behind, timeout=60), self.path.removeprefix("/lab/run1")
            try:
                assert path != self.path, f"{path} is another site's"
                inside.request("GET", path, headers={**dict(self.headers.items()), "Host": "lab.example"})
                answer = inside.getresponse()
                status, headers, body = answer.status, answer.getheaders(), answer.read()
            except OSError:
                status, headers, body = 502, [("Content-Type", "text/html")], b"<h1>Bad Gateway</h1>"
            self.send_response_only(status)
            for name, value in headers:
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as listening:
        threading.Thread(target=listening.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{listening.server_port}/lab/run1/{server[1].rpartition('/')[2]}"
        listening.shutdown()


def record(k: int) -> Record:
    sizes = np.exp(np.random.default_rng(k).normal(size=6)) / (k + 1)
    return Record(float(k), k / 10, k, 8 * k, [PlayerView(k, None, {}, {}, 1.0)] * 6, sizes, sizes, 1.0)


def until(condition: Callable[[], bool], page: Any) -> None:
    """Waits for at most a minute; the page goes on meanwhile."""
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        page.wait_for_timeout(50)


def colour_of(page: Any, name: str) -> str:
    """A colour of the page's style, as a browser tells computed ones."""
    told = str(page.evaluate(f"getComputedStyle(document.documentElement).getPropertyValue('{name}')")).strip()
    return f"rgb({', '.join(str(int(told[k : k + 2], 16)) for k in (1, 3, 5))})"


@pytest.mark.parametrize(
    ("width", "scheme", "behind"),
    [(1280, "light", False), pytest.param(390, "dark", True, marks=pytest.mark.exhaustive)],
)
def test_a_page_follows_a_run_to_its_end(
    browser: Any, run: Run, server: tuple[Popen[str], str], proxy: str, width: int, scheme: str, behind: bool
) -> None:
    process, address = server
    address = proxy if behind else address
    page, seen = open_page(browser, address, viewport={"width": width, "height": 844}, color_scheme=scheme)

    def when() -> str:
        return str(page.text_content("#when"))

    def dot() -> str:
        """The colour of the dot beside the state of the page."""
        return str(page.evaluate("getComputedStyle(document.getElementById('live'), '::before').color"))

    assert when() == "no record"
    until(lambda: page.text_content("#live") == "live", page)
    green, quiet = colour_of(page, "--green"), colour_of(page, "--quiet")
    assert dot() == green != quiet
    with RecordWriter(run.records, GAME.players) as writer:
        for k in range(5):
            writer.write(record(k))
        until(lambda: when() == "4 rounds", page)
        before = page.evaluate(PIXELS)
        for k in range(5, 9):
            writer.write(record(k))
        until(lambda: when() == "8 rounds", page)
        assert page.evaluate(PIXELS) != before, "the slider follows the newest record"
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        page.focus("#slider")
        page.keyboard.press("ArrowLeft")
        page.keyboard.press("ArrowLeft")
        held = page.evaluate(PIXELS)
        assert (when(), page.is_checked("#follow")) == ("6 rounds", False)
        for k in range(9, 2_000):
            writer.write(record(k))
        until(lambda: "of 2000 records" in page.text_content("#shown"), page)
        assert "2000 records cover 1999 rounds" in page.text_content("#happened")
        assert abs(float(when().split()[0]) - 6) <= 2, "it stays where it was put, to the nearest record that is shown"
        assert page.locator("#table tbody tr").first.locator("td").first.text_content() == "1999"
        page.check("#follow")
        assert when() == "1,999 rounds"
        assert page.evaluate(PIXELS) != held
        assert page.locator("#errors path").count() >= 2
    page.select_option("#measure", "error")
    page.select_option("#player", "3")
    page.focus("#slider")
    page.keyboard.press("Home")
    RunWriter(run).write_results(play(GAME, seed=1, moves=20))
    until(lambda: page.locator(".outcome").first.text_content() != "not ended", page)
    assert (page.input_value("#measure"), page.input_value("#player")) == ("error", "3"), "it comes back as it was left"
    assert (when(), page.is_checked("#follow")) == ("0 rounds", False)
    assert process.wait(60) == 0, "it stops by itself once the page shows the end"
    until(lambda: page.text_content("#live") == "ended; the server has stopped", page)
    assert dot() == quiet, "nothing is live any more"
    assert [told for told in seen.complaints if not any(way in told for way in STOPPED)] == []
    assert {url for url in seen.asked if not url.startswith(address)} == set()


def test_it_ends_when_interrupted(run: Run, server: tuple[Popen[str], str]) -> None:
    process, _ = server
    process.send_signal(2)
    assert process.wait(30) == 0
