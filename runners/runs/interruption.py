"""Signal handling that stops a run within seconds, even if a model is busy."""

import contextlib
import math
import os
import signal
import socket
import threading
from collections.abc import Callable, Iterator
from typing import Any, final

STOPPING = tuple(getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGHUP") if hasattr(signal, name))
"""The signals that stop a run: Ctrl-C, the end of a job's time limit, and the closing of the terminal."""

PATIENCE_S = 8.0
"""After a stop signal, a run has this many seconds to reach a point at which it can be saved.

The value is below the 10 s after which `docker stop` kills a process.
"""

PATIENCE_VARIABLE = "NASHGOSSIP_STOP_SECONDS"
"""The environment variable that replaces `PATIENCE_S`, for schedulers that give more notice. It may be `inf`."""

_SAY_S = 1.0
"""The delay in seconds after a stop signal before the run reports what it is waiting for."""

_UNHEARD_S = 2.0
"""If the main thread does not handle a signal within this many seconds, it is assumed to be stuck in native code."""


@contextlib.contextmanager
def interruptible(
    say: Callable[[str], None] = lambda sentence: None,
    *,
    saves: bool = True,
    abandon: Callable[[], None] | None = None,
) -> Iterator[Callable[[], bool]]:
    """Handles the stop signals in `STOPPING`, and yields a function that returns whether a signal has arrived.

    A second signal raises KeyboardInterrupt. KeyboardInterrupt is also raised if the engine does not call the yielded
    function within `PATIENCE_S` seconds of the first signal, for example because a model is still training. A signal
    that the process ignores, as under `nohup`, stays ignored. Outside the main thread, signals are not handled.

    Arguments:
        say: a callback that receives a message about what the run is waiting for.
        saves: whether the engine calls the yielded function and saves a checkpoint when asked to stop. If it does not,
            the first signal raises KeyboardInterrupt.
        abandon: a function that must end the process. It is called from another thread if the main thread is blocked in
            native code and cannot raise KeyboardInterrupt. If `abandon` is None, the run ends when the native code
            returns.

    Raises:
        ValueError: `PATIENCE_VARIABLE` is set to an invalid value.
    """
    if threading.current_thread() is not threading.main_thread():
        yield lambda: False
        return
    patience = _patience() if saves else None
    receiver, sender = socket.socketpair()
    sender.setblocking(False)
    watch = _Watch(receiver, say, patience=patience, abandon=abandon)
    thread = threading.Thread(target=watch.listen, name="interruption", daemon=True)
    # The signal's number is written to this socket even while the main thread is in native code.
    other = signal.set_wakeup_fd(sender.fileno(), warn_on_full_buffer=False)
    handled = [number for number in STOPPING if signal.getsignal(number) != signal.SIG_IGN]
    before = {number: signal.signal(number, watch.handle) for number in handled}
    thread.start()
    try:
        yield watch.stop_requested
    finally:
        signal.set_wakeup_fd(other)
        for number, handler in before.items():
            signal.signal(number, handler)
        watch.left.set()
        sender.close()
        thread.join()
        receiver.close()


def _patience() -> float:
    text = os.environ.get(PATIENCE_VARIABLE)
    if not text:
        return PATIENCE_S
    with contextlib.suppress(ValueError):
        if float(text) > _SAY_S:
            return float(text)
    raise ValueError(f"{PATIENCE_VARIABLE} is {text!r}, expected a number of seconds above {_SAY_S:g}, or inf")


class _Over(Exception):
    """Raised when the run has ended, to stop the thread that waits for signals."""


@final
class _Watch:
    """A watchdog that ends a run after a stop signal.

    The method `listen` runs in its own thread. The methods `handle` and `stop_requested` run in the main thread.
    `patience` is the time in seconds until the engine must begin to save, or None if it saves nothing.
    """

    def __init__(
        self,
        receiver: socket.socket,
        say: Callable[[str], None],
        *,
        patience: float | None,
        abandon: Callable[[], None] | None,
    ) -> None:
        self._receiver = receiver
        self._say = say
        self._patience = patience
        self._abandon = abandon
        self._signalled = self._saving = False
        self._raise_at_once = patience is None
        self.left = threading.Event()  # set when the main thread leaves the run

    def handle(self, number: int, frame: Any) -> None:
        """Records a signal for the engine, or raises KeyboardInterrupt if the run should not wait for a checkpoint."""
        again = self._signalled or self._raise_at_once
        self._signalled = True
        if again:
            self.left.set()
            raise KeyboardInterrupt

    def stop_requested(self) -> bool:
        """Returns whether a stop signal has arrived.

        Once this method has returned True, the engine is assumed to be saving a checkpoint, and the watchdog lets it
        finish without a time limit.
        """
        self._saving = self._signalled
        return self._signalled

    def listen(self) -> None:
        """Waits for a signal, and then waits for the engine to save a checkpoint.

        If the engine takes too long, the run is forced to end.
        """
        with contextlib.suppress(_Over):
            number = self._next()
            # Wait for the engine to save. If it has not begun in time, send the signal again, which then raises.
            if self._patience is not None and self._next(_SAY_S) is None:
                self._say(f"stopping: {_waiting_for()}; interrupt again to end at once")
                if self._next(self._patience - _SAY_S) is None and not (self._saving and self._next()):
                    self._raise_at_once = True
                    # A signal to the main thread itself also interrupts a blocking system call.
                    signal.pthread_kill(threading.main_thread().ident or 0, number or signal.SIGINT)
            if not self.left.wait(_UNHEARD_S) and self._abandon is not None:
                self._abandon()

    def _next(self, seconds: float = math.inf) -> int | None:
        """Waits for the next signal in `STOPPING` and returns its number, or None if no signal arrives in `seconds`."""
        self._receiver.settimeout(seconds if seconds < threading.TIMEOUT_MAX else None)
        with contextlib.suppress(TimeoutError):
            while heard := self._receiver.recv(1):
                if heard[0] in STOPPING:
                    return heard[0]
            raise _Over
        return None


def _waiting_for() -> str:
    from ...agents.activity import busy_players  # imported late, so that `--help` starts quickly
    from ..engines.cluster.errors import named

    if busy := busy_players():
        return f"{named(busy)} {'is' if len(busy) == 1 else 'are'} still training"
    return "the run is saved as soon as that is possible"
