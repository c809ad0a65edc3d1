"""Every kind of edit changes the identity of the user's code, and unchanged code keeps it."""

import json
import os
import subprocess
import sys
from importlib import import_module, invalidate_caches
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pytest

from nashgossip.topology._support.user_code.identity import accept_side_effects, identify

HEADER = """
import abc, collections, contextlib, dataclasses, enum, functools, logging, operator, random, re, threading, types
import typing, networkx as nx, numpy as np, pandas as pd, pydantic, scipy.sparse, torch
from torch import nn
torch.manual_seed(0)
"""
HELPER = "K = $\ndef g(): return K\ndef other(): return 0\n"

# Each source defines `f`. An edit replaces the number at `$`, also in the helper modules.
CODE = {
    "body": "def f(x): return x + $",
    "default": "def f(x=$): return x",
    "keyword default": "def f(*, x=$): return x",
    "keyword of a call": "def f(g): return g(a$=0)",
    "parameter name": "def f(a$): return 0",
    "comprehension": "K = $\ndef f(xs): return [K for x in xs]",
    "recursion": "def g(x): return f(x - $)\ndef f(x): return g(x)",
    "closure": "f = (lambda k: lambda: k)($)",
    "function attribute": "def f(): return f.k\nf.k = $",
    "partial": "f = functools.partial(lambda k: k, k=$)",
    "function of a partial": "f = functools.partial(lambda k: k + $, 0)",
    "no_grad": "@torch.no_grad()\ndef f(): return $",
    "argument of a decorator": "@torch.inference_mode($ == 1)\ndef f(): return 0",
    "decorator without wraps": "def d(g): return lambda: g()\n@d\ndef f(): return $",
    "wrapper of a library function": "@functools.wraps(np.mean)\ndef f(x): return $",
    "cache": "@functools.cache\ndef f(): return $",
    "vectorize": "@np.vectorize\ndef f(x): return $",
    "contextmanager": "@contextlib.contextmanager\ndef f(): yield $",
    "singledispatch": "@functools.singledispatch\ndef f(x): return 0\nf.register(int, lambda x: $)",
    "base class": "class B(abc.ABC):\n def g(self): return $\nclass f(B):\n def g(self): return super().g()",
    "generic": "class f(typing.Generic[typing.TypeVar('T')]): k = $",
    "protocol": "class P(typing.Protocol): pass\nclass f(P): k = $",
    "static call": "class f:\n @staticmethod\n def __call__(): return $",
    "setter": "class f: k = property(None, lambda self, x: $)",
    "cached_property": "class f: k = functools.cached_property(lambda self: $)",
    "bound method": "class C:\n def g(self): return self.k\nc = C()\nc.k = $\nf = c.g",
    "built-in method": "f = {0: $}.get",
    "slots": "class C: __slots__ = ('k', 'unset')\nf = C()\nf.k = $",
    "dataclass with slots": "@dataclasses.dataclass(slots=True, frozen=True)\nclass C: k: int | None\nf = C($)",
    "default factory": "@dataclasses.dataclass\nclass f: k: list[int] = dataclasses.field(default_factory=lambda: [$])",
    "state that is not pickled": "class C:\n def __getstate__(self): return {}\nf = C()\nf.k = $",
    "annotation for type checkers": "class C:\n k: Absent\n def g(self, x: Absent): return $\nf = C()",
    "field for type checkers": "@dataclasses.dataclass(slots=True)\nclass f: k: Absent = $",
    "made class": "f = dataclasses.make_dataclass('C', [('k', int, $)])",
    "named tuple": "class C(typing.NamedTuple): k: int\nf = C($)",
    "dictionary with attributes": "class C(dict): __getattr__ = dict.__getitem__\nf = C(k=$)",
    "enum": "class C(enum.Enum): A = $\nf = C.A",
    "pydantic": "class C(pydantic.BaseModel): k: int = 0\nf = C(k=$)",
    "pydantic default": "class f(pydantic.BaseModel): k: int = $",
    "module attribute": "import helper\ndef f(): return helper.g()",
    "imported function": "from helper import g\ndef f(): return g()",
    "import in a function": "def f():\n from helper import g\n return g()",
    "import in an inner function": "def f():\n def g():\n  import helper\n  return helper.K",
    "submodule": "def f():\n import helpers.inner\n return helpers.inner.g()",
    "getattr": "import helper\ndef f(name): return getattr(helper, name)",
    "globals": "K = $\ndef f(): return globals()['K']",
    "optional import": "def f():\n import absent_module\n return $",
    "forward": "class N(nn.Module):\n def forward(self, x): return $ * x\nf = N()",
    "weights": "f = nn.Linear(2, 2)\nf.bias.data[0] = $",
    "buffer": "f = nn.BatchNorm1d(2)\nf.running_mean += $",
    "tree": "from sklearn.tree import DecisionTreeRegressor as T\nf = T(random_state=0).fit([[0], [1]], [0, $])",
    "pipeline": "from sklearn import pipeline, svm\nf = pipeline.make_pipeline(svm.SVC(C=$))",
    "distribution": "from scipy import stats\nf = stats.norm($)",
    "built-in object": "from nashgossip.games import Variable\nf = Variable('x', 'real', ($,))",
    "long chain": "f = $\nfor _ in range(3000): f = [f]",
}
VALUES = [
    "{'a', 'b', 'c', frozenset('xyz'), $}",
    "types.SimpleNamespace(k=$)",
    "collections.deque([$])",
    "collections.defaultdict(lambda: $)",
    "re.compile('a$')",
    "operator.itemgetter($)",
    "slice($)",
    "[0, np.sin, np.cos][$]",
    "[0, np.mean, np.median][$]",
    "[0, min, max][$]",
    "[0, torch.relu, nn.functional.gelu][$]",
    "[0, torch.float16, torch.float32][$]",
    "np.float32($)",
    "np.arange(6).reshape($, -1).T",
    "np.ma.masked_equal([1, 2], $)",
    "np.random.default_rng($)",
    "torch.Generator().manual_seed($)",
    "scipy.sparse.eye($).tocsr()",
    "pd.DataFrame({'a$': ['x'], 'b': [0.5]})",
    "nx.path_graph($)",
    "torch.tensor($, dtype=torch.bfloat16)",
    "torch.eye(3)[:1, $ - 1]",
    "nn.Sequential(nn.Linear(4, $), nn.ReLU())",
    "nn.Sequential([0, nn.ReLU, nn.Tanh][$]())",
    "nn.Dropout(0.$)",
    "nn.Dropout().train($ == 1)",
    "nn.Linear(2, 2).requires_grad_($ == 1)",
    "nn.LSTM(2, $)",
    "nn.LazyLinear($)",
    "nn.utils.parametrizations.weight_norm(nn.Linear(2, $))",
    "nn.TransformerEncoderLayer(4, $, 4)",
    "[threading.Lock(), logging.getLogger('a'), random.random, np.random.normal, nx.cycle_graph, $]",
]
CODE |= {value: f"K = {value}\ndef f(): return K" for value in VALUES}


def identity_of(source, number, *, in_cell=False):
    """Identifies `f` of a module in a new folder, or of a notebook cell."""
    with TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        Path(folder, "helpers").mkdir()
        for name, text in {"mine": HEADER + source, "helper": HELPER, "helpers/inner": HELPER}.items():
            Path(folder, f"{name}.py").write_text(text.replace("$", str(number)))
        patch.setattr(sys, "path", [folder, *sys.path])
        modules = ("mine", "helper", "helpers", "helpers.inner")
        for name in modules:
            patch.delitem(sys.modules, name, raising=False)
        try:
            if in_cell:
                return identify(cell(Path(folder, "mine.py").read_text())["f"])
            return identify(import_module("mine").f)
        finally:
            for name in modules:
                sys.modules.pop(name, None)


def cell(source):
    namespace = {"__name__": "__main__"}
    exec(source, namespace)
    return namespace


def all_digests():
    return {name: identity_of(source, 1).digest for name, source in CODE.items()}


@pytest.mark.parametrize("in_cell", [False, True])
@pytest.mark.parametrize("name", CODE)
def test_only_an_edit_changes_the_digest(name, in_cell):
    first = identity_of(CODE[name], 1, in_cell=in_cell)
    commented = identity_of("# A comment.\n" + CODE[name], 1, in_cell=in_cell)
    edited = identity_of(CODE[name], 2, in_cell=in_cell)
    assert (first.doubt, edited.doubt) == (None, None)
    assert first.digest == commented.digest != edited.digest


@pytest.mark.slow
def test_a_new_process_gives_the_same_digests():
    script = f"import json, runpy; print(json.dumps(runpy.run_path({__file__!r})['all_digests']()))"
    printed = subprocess.check_output([sys.executable, "-c", script], env=os.environ | {"PYTHONHASHSEED": "1"})
    assert json.loads(printed) == all_digests()


@pytest.mark.parametrize(
    "source",
    [
        "net = $\ndef f(self): return self.net.eval()",
        "def f():\n 'Version $.'\n return 0",
        "import helper\ndef f(): return helper.other()",
        "f = nx.path_graph(3)\nif $ == 2: f.degree",
    ],
)
def test_an_unrelated_edit_keeps_the_digest(source):
    assert identity_of(source, 1).digest == identity_of(source, 2).digest


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("K = (k for k in [$])\ndef f(): return next(K)", "cannot pickle 'generator'"),
        ("f = np.frompyfunc(lambda x: $, 1, 1)", "(vectorized) cannot be read"),
        ("import importlib\ndef f(): return importlib.import_module('helper').K", "f loads code while it runs"),
        ("def f():\n import sys\n sys.path.append('lib')\n import elsewhere", "f loads code while it runs"),
    ],
)
def test_code_that_cannot_be_checked_never_counts_as_unchanged(source, reason):
    first = identity_of(source, 1)
    assert reason in first.doubt
    assert first.digest != identity_of(source, 1).digest


def test_a_side_effect_is_no_edit_but_a_later_assignment_is():
    namespace = cell("K = 1\nloaded = []\ndef f(): loaded.append(k for k in [K])")
    function = namespace["f"]
    before = identify(function)
    function()
    accept_side_effects(function, before)
    assert identify(function) == before
    namespace["K"] = 2
    assert identify(function).digest != before.digest


def test_a_file_of_weights_counts_by_its_content(tmp_path):
    function = cell(f"def f(load): return load({str(tmp_path / 'w.npy')!r})")["f"]
    digests = []
    for weight in (1, 1, 2):
        np.save(tmp_path / "w.npy", weight)
        digests.append(identify(function).digest)
    assert digests[0] == digests[1] != digests[2]


def test_an_installed_plug_in_counts_by_its_source(tmp_path, monkeypatch):
    folder = tmp_path / "site-packages"
    folder.mkdir()
    monkeypatch.syspath_prepend(folder)
    digests = []
    for result in (1, 1, 22):
        (folder / "installed_rule.py").write_text(f"def f(): return {result}")
        invalidate_caches()
        digests.append(identify(import_module("installed_rule").f).digest)
        del sys.modules["installed_rule"]
    assert digests[0] == digests[1] != digests[2]


@pytest.mark.slow
def test_a_transformers_network_counts_by_its_state():
    pytest.importorskip("transformers")
    source = "import transformers as T\nK = T.BertModel(T.BertConfig(vocab_size=$, hidden_size=12))\ndef f(): return K"
    assert identity_of(source, 1).digest == identity_of(source, 1).digest != identity_of(source, 2).digest
