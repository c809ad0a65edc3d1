"""The code of a script gives the same results in another process, or is refused with the cause."""

import pickle
import re
import subprocess
import sys
from annotationlib import Format, get_annotations
from importlib import import_module

import pytest

from nashgossip.topology._support.user_code.identity import identify
from nashgossip.topology._support.user_code.pickling import extend_cloudpickle, why_not_pickled

HEADER = """
import abc, contextlib, enum, functools, math, threading, typing, numpy as np
from dataclasses import MISSING, dataclass, field, fields
def logged(g):
 @functools.wraps(g)
 def wrapper(*arguments): return g(*arguments)
 return wrapper
"""

# Each source defines `f`, which returns 6 for 3. The name `Absent` is imported only by a type checker.
SCRIPTS = {
    "annotation": "def f(x: Absent | None) -> list[Absent]: return 2 * x",
    "absent attribute": "def f(x: np.absent): return 2 * x",
    "wraps": "@logged\n@logged\ndef f(x: Absent) -> Absent: return 2 * x",
    "closure": "def make():\n def g(x: Absent): return 2 * x\n return g\nK = {'g': make()}\ndef f(x): return K['g'](x)",
    "partial": "def g(k: Absent, x): return k * x\nf = functools.partial(g, 2)",
    "updated partial": "def g(k: Absent, x): return k * x\nf = functools.update_wrapper(functools.partial(g, 2), g)",
    "decorator class": (
        "class D:\n def __init__(self, g): functools.update_wrapper(self, g)\n"
        " def __call__(self, x): return self.__wrapped__(x)\n@D\ndef f(x: Absent): return 2 * x"
    ),
    "contextmanager": "@contextlib.contextmanager\ndef g() -> Absent: yield 2\ndef f(x):\n with g() as k: return k * x",
    "typed decorator": (
        "def d[**P, R: Absent](g: typing.Callable[P, R]):\n def h(*a: P.args, **k: P.kwargs) -> R: return g(*a, **k)\n"
        " return h\nf = d(lambda x: 2 * x)"
    ),
    "type variables": (
        "P, Ts = typing.ParamSpec('P'), typing.TypeVarTuple('Ts')\ndef f(x: tuple[*Ts]) -> P: return 2 * x"
    ),
    "generic class": "class C[T: Absent]:\n def g(self, x: T): return 2 * x\nf = C().g",
    "type alias": "type A[T] = Absent | list[A[T]]\ndef f(x: A[int]) -> A: return 2 * x",
    "new type": "N = typing.NewType('N', int)\ndef f(x: N): return N(2 * x)",
    "dataclass": (
        "@dataclass\nclass C:\n k: Absent = 2\n m: list[Absent] = field(default_factory=list)\nf = lambda x: C().k * x"
    ),
    "dataclass with slots": "@dataclass(slots=True, frozen=True)\nclass C: k: Absent\nK = C(2)\nf = lambda x: K.k * x",
    "dataclass fields": "@dataclass\nclass C: k: int\nf = lambda x: 6 * (fields(C)[0].default is MISSING)",
    "errstate": "@np.errstate(divide='ignore')\ndef f(x: Absent): return 6 * (np.geterr()['divide'] == 'ignore')",
    "named tuple": "class C(typing.NamedTuple): k: Absent\ndef f(x): return C(2).k * x",
    "typed dictionary": "class C(typing.TypedDict): k: Absent\ndef f(x): return C(k=2)['k'] * x",
    "enum": "class C(enum.Enum):\n A = 2\n def g(self, x: Absent): return self.value * x\nf = lambda x: C.A.g(x)",
    "abstract class": "class B(abc.ABC):\n k: Absent\n @classmethod\n def g(cls, x: Absent): return 2 * x\nf = B.g",
    "setter": (
        "class C:\n def g(self, k: Absent): self.m = 2 * k\n k = property(None, g)\ndef f(x):\n"
        " c = C(); c.k = x; return c.m"
    ),
    "cache": "@functools.cache\ndef g(x: Absent): return 2 * x\ng(3)\ndef f(x): return g(x)",
    "recursive cache": "@functools.cache\ndef f(x): return x and 2 + f(x - 1)",
    "cache parameters": (
        "@functools.lru_cache(2, typed=True)\ndef g(x): return x\ng.k = 3\n"
        "def f(x): return g.cache_info().maxsize * g.cache_parameters()['typed'] * g.k"
    ),
    "shared cache": "g = functools.cache(list)\nh = lambda: g().append(2)\ndef f(x): return h() or g()[-1] * x",
    "local cache": "def make(): return functools.cache(lambda x: 2 * x)\nf = make()",
    "cached method": "class C:\n @functools.lru_cache\n def g(self, x: Absent): return 2 * x\nf = C().g",
    "cached static method": (
        "class C:\n @staticmethod\n @functools.cache\n def g(x): return 2 * x\nf = lambda x: C.g(x)"
    ),
    "cached property": (
        "class C:\n @functools.cached_property\n def k(self) -> Absent: return 2\nf = lambda x: C().k * x"
    ),
    "partial method": (
        "class C:\n def g(self, k: Absent, x): return k * x\n h = functools.partialmethod(g, 2)\nf = lambda x: C().h(x)"
    ),
    "singledispatch": (
        "@functools.singledispatch\ndef f(x: Absent): return 2 * len(x)\n"
        "@f.register\ndef _(x: int) -> Absent: return f('a' * x)"
    ),
    "singledispatchmethod": (
        "class C:\n @functools.singledispatchmethod\n def g(self, x): return 0\n"
        " @g.register\n def _(self, x: int): return 2 * x\nf = lambda x: C().g(x)"
    ),
    "total ordering": (
        "@functools.total_ordering\nclass C:\n def __lt__(self, other: C): return False\nf = lambda x: 6 * (C() >= C())"
    ),
    "cached library function": "f = lambda x: g(x, 2)\ng = functools.cache(math.perm)",
    "local decorator class": (
        "def make():\n class D:\n  def __call__(self, x: Absent): return 2 * x\n return D()\nf = make()"
    ),
    "vectorize": "@np.vectorize\ndef f(x: Absent): return 2 * x",
}
WITH_TORCH = {
    "no_grad": "import torch\n@torch.no_grad()\ndef f(x: Absent): return 6 * (not torch.is_grad_enabled())",
    "inference_mode": "import torch\n@torch.inference_mode()\ndef f(x: Absent): return 2 * x",
    "autocast": "import torch\n@torch.autocast('cpu')\ndef f(x: Absent): return 6 * torch.is_autocast_enabled('cpu')",
    "compile": "import torch\n@torch.no_grad()\n@torch.compile(backend='eager')\ndef f(x: Absent): return 2 * x",
    "special modules": "import torch\ndef f(x, self=None): return (self.classes, torch.backends.cudnn) if self else 6",
}

RECEIVER = """
import pickle, sys
results = {}
for name, sent in pickle.load(sys.stdin.buffer).items():
    try:
        results[name] = int(pickle.loads(sent)(3))
    except Exception as error:
        results[name] = repr(error)
pickle.dump(results, sys.stdout.buffer)
"""


@pytest.fixture(params=["cloudpickle", pytest.param("ray.cloudpickle", marks=pytest.mark.slow)])
def cloudpickle(request):
    package = import_module(request.param)
    extend_cloudpickle(package)
    return package


def script(source):
    namespace = {"__name__": "__main__"}
    exec(HEADER + source, namespace)
    return namespace["f"]


@pytest.mark.slow
@pytest.mark.parametrize("scripts", [SCRIPTS, WITH_TORCH], ids=["plain", "torch"])
def test_a_script_gives_the_same_result_in_another_process(scripts, cloudpickle):
    if scripts is WITH_TORCH:
        pytest.importorskip("torch")
    sent = {name: cloudpickle.dumps(script(source)) for name, source in scripts.items()}
    received = subprocess.check_output([sys.executable, "-c", RECEIVER], input=pickle.dumps(sent))
    assert pickle.loads(received) == dict.fromkeys(scripts, 6)


@pytest.mark.parametrize("name", SCRIPTS)
def test_sending_is_no_edit(name, cloudpickle):
    function = script(SCRIPTS[name])
    before = identify(function)
    cloudpickle.dumps(function)
    assert before.doubt is None
    assert identify(function) == before


def test_defined_annotations_arrive_and_the_original_keeps_its_own(cloudpickle):
    function = script("def f(x: int, y: Absent): pass")
    assert pickle.loads(cloudpickle.dumps(function)).__annotations__["x"] is int
    function.__globals__["Absent"] = str
    assert get_annotations(function, format=Format.VALUE) == {"x": int, "y": str}


def test_a_cached_function_of_a_library_is_sent_by_name(cloudpickle):
    from urllib.parse import urlsplit

    assert pickle.loads(cloudpickle.dumps(urlsplit)) is urlsplit


@pytest.mark.parametrize(
    ("source", "cause"),
    [
        ("LOCK = threading.Lock()\ndef f(): return LOCK", "_thread.lock.* at `LOCK`"),
        ("class C: stream = (k for k in [])\ndef f(): return C", "generator.* at `stream` in `C`"),
        (
            "class C:\n __call__ = __reduce__ = lambda self: 'g'\ng = C()\ndef f(): return g",
            "the C g can only be imported",
        ),
    ],
)
def test_the_cause_of_a_refusal_is_named(source, cause, cloudpickle):
    with pytest.raises((TypeError, pickle.PicklingError)) as raised:
        cloudpickle.dumps(script(source))
    assert re.search(cause, why_not_pickled(raised.value))
