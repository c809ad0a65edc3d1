from .errors import PlayerLostError as PlayerLostError
from .errors import StallError as StallError
from .errors import StartError as StartError
from .errors import StoreError as StoreError
from .errors import TooLargeError as TooLargeError
from .session import loopback as loopback
