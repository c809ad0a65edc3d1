"""Players as Ray actors.

`Host.move` returns what players publish, and `Host.deliver` takes it to listeners in the same process. For another
process `pack` makes a packet, which `Host.receive` takes in there. It travels one of two ways:

    asynchronous   AsynchronousPlay → Outbox.post → PlayerActor._send → PlayerActor.deliver of the listener
    in rounds      SynchronousPlay.move → a parcel that the supervisor hands on → SynchronousPlay.move of the listener
"""

import lazy_loader as _lazy

from ...topology.old_names import hand_on as _hand_on

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
__getattr__ = _hand_on(__name__, __getattr__)
