"""Players as Ray actors.

A message leaves by `Host.move` and arrives by `Host.receive`. Between processes it goes one of two ways:

    gossip   Outbox.post → PlayerActor.deliver of the listener
    rounds   SynchronousPlay.move → a parcel that the supervisor hands on → SynchronousPlay.move of the listener
"""

import lazy_loader as _lazy

from ...topology.old_names import hand_on as _hand_on

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
__getattr__ = _hand_on(__name__, __getattr__)
