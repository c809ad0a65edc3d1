"""No message holds a copy of an identifiable private row, and common rows are still sent."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.agents import EmpiricalModel, Player
from nashgossip.games import Dataset, Gossip, ModelTags, PlayerSpec, Space, Variable
from nashgossip.games.space import with_groups

from .generators import RECEIVED, Memorising, Remembering, keep

SHORT = {"play.moves": 2, "play.samples": 40, "play.measure": 0, "data.holdout": 0, "data.test_share": 0}
SHORT |= {"gossip.encoding": "plain", "play.runner": "rounds", "after_play": []}


def first_message(private, generated=None, **settings):
    """Returns what a player sends whose generator draws from `generated`, or from its private rows, and its counts."""

    class Drawing(EmpiricalModel):
        def generate(self, n, rng):
            return (private if generated is None else generated).select(slice(n))

    space = private.space
    rows = len(private if generated is None else generated)
    spec = PlayerSpec(model=partial(Drawing, space), data=private, samples=rows, **settings)
    player = Player("a", spec.model(), spec, seed=0, index=0)
    player.connect(1.0, {}, {"b": space})
    message = player.open().messages.get("b")
    return None if message is None else message.checked(space, rows), player.mailbox.counts


def images(n, seed=0):
    space = Space((Variable("x", "real", (4, 4)), Variable("y", "categorical", categories=2)))
    return space.batch({"x": np.random.default_rng(seed).random((n, 4, 4)), "y": np.arange(n) % 2})


def joined(*batches):
    return type(batches[0]).concatenate(batches)


def test_a_copy_is_replaced_by_a_row_of_its_class_even_with_another_label_and_in_single_precision():
    private, new = images(50), images(6, seed=1)
    copies = private.select(slice(3))
    copies = copies.replace(x=np.float32(copies["x"]), y=1 - copies["y"])
    sent, counts = first_message(private, joined(copies, new), label="y")
    assert counts["withheld"] == 3
    assert sent["y"].tolist() == [*copies["y"], *new["y"]]
    assert np.isin(sent["x"], new["x"]).all()


@pytest.mark.parametrize("rows", [1, 2, 30])
def test_a_generator_that_only_copies_sends_nothing(rows):
    sent, counts = first_message(images(rows))
    assert (sent, counts["withheld"], counts["silenced"]) == (None, rows, 1)


def test_public_rows_are_sent():
    sent, counts = first_message(images(30), release="public")
    assert (sent, "withheld" in counts) == (images(30), False)


@pytest.mark.parametrize(("people", "withheld"), [(5, 0), (4, 1), (1, 1)])
def test_a_row_that_five_people_share_is_no_copy(people, withheld):
    shared = images(1, seed=2)
    groups = np.r_[1 + np.arange(10) % people, np.zeros(300, np.int64)]
    private = with_groups(joined(*[shared] * 10, images(300)), groups)
    _, counts = first_message(private, joined(shared, images(3, seed=1)))
    assert counts.get("withheld", 0) == withheld


def test_an_image_is_a_copy_even_beside_other_values():
    space = Space((Variable("x", "real", (4, 4)), Variable("age", "count")))
    private = space.batch({"x": images(20)["x"], "age": np.arange(20)})
    generated = space.batch({"x": joined(images(1), images(2, seed=1))["x"], "age": [77, 1, 2]})
    assert first_message(private, generated)[1]["withheld"] == 1


@pytest.mark.parametrize("repeats", [1, 6], ids=["few columns", "dependent columns"])
def test_rows_that_occur_by_chance_are_sent(repeats):
    rng = np.random.default_rng(0)
    answers = np.tile(rng.integers(2, size=(400, 7)), (1, repeats))
    space = Space(tuple(Variable(f"q{k}", "binary") for k in range(answers.shape[1])))
    private, others = space.batch(dict(zip(space.names, answers.T, strict=True))).cut(2)
    assert first_message(private, others)[0] == others


@pytest.mark.parametrize("people", [20, 40, 100])
def test_a_narrow_table_is_not_sent_whole(people):
    rng = np.random.default_rng(0)
    space = Space((Variable("age", "count"), Variable("sex", "binary")))
    private, others = (
        space.batch({"age": rng.integers(18, 90, n), "sex": rng.integers(2, size=n)}) for n in (people, 200)
    )
    assert first_message(private, private.select(rng.integers(people, size=200)))[0] is None
    assert first_message(private, others)[0] == others


def test_a_table_row_is_a_copy_if_it_reads_the_same():
    rng = np.random.default_rng(0)
    table = pd.DataFrame(rng.normal(50, 20, (100, 5)).round(1), columns=list("abcde"))
    table.loc[0, "a"] = np.nan
    private = Dataset.of(table, model_gaps=True).batch
    near = private.select(slice(4))
    near = near.replace(
        a=near["a"] + [3.0, 0.001, 0.0, 0.5]
    )  # The first is missing, and the second rounds to the same.
    sent, counts = first_message(private, near)
    assert counts["withheld"] == 3
    assert sent == near.select([3] * 4)


@pytest.mark.parametrize(("copied", "least", "most"), [(0, 0, 0), (150, 140, 165)])
def test_ordinary_rows_of_a_short_table_are_withheld_only_if_many_match(copied, least, most):
    rng = np.random.default_rng(0)
    space = Space(tuple(Variable(name, "count") for name in ("age", "pulse", "oxygen")))
    private, others = (space.batch({name: rng.poisson(40, n) for name in space.names}) for n in (300, 300 - copied))
    assert any(row in private.matrix().tolist() for row in others.matrix().tolist())
    _, counts = first_message(private, joined(private.select(slice(copied)), others))
    assert least <= counts.get("withheld", 0) <= most


class ByClass(EmpiricalModel):
    """It copies the images of class 0, and invents those of class 1."""

    model_tags = ModelTags(label=True)

    def class_shares(self):
        return np.array([0.5, 0.5])

    def generate_classes(self, batch, rng):
        x = np.where(batch["y"][:, None, None] == 0, images(1)["x"], rng.random((len(batch), 4, 4)))
        return self.space.batch({"x": x, "y": batch["y"]})


def test_a_balanced_message_leaves_out_a_class_that_has_only_copies():
    private = images(20)
    spec = PlayerSpec(model=partial(ByClass, private.space), data=private, samples=10, gossip=Gossip(balanced=True))
    player = Player("a", spec.model(), spec, seed=0, index=0)
    player.connect(1.0, {}, {"b": private.space})
    received = player.open().messages["b"].accepted(private.space, 10, 0, 0)
    assert (received.batch["y"].tolist(), received.weights.shares.tolist()) == ([1] * 10, [0.0, 1.0])


def received_images(data, kind, options, out, **settings):
    RECEIVED.clear()
    settings |= {"model.kind": kind, "model.options": {"steps": 2, "batch": 8, **options}, "gossip.receive": keep}
    run = ng.run_data(data, player="site", graph="ring", settings=SHORT | settings, out=out, progress=False)
    return run, np.concatenate([np.empty((0, 4, 4)), *(rows["x"] for *_, rows in RECEIVED)])


def copies_among(sent, private):
    return int((np.abs(sent[:, None] - private[None]).max(axis=(2, 3), initial=0) < 1e-5).any(axis=1).sum())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("step", [4, 1])
def test_a_module_that_remembers_rows_sends_none(step, tmp_path):
    data = {"x": images(90)["x"], "site": np.arange(90) % 3}
    _, sent = received_images(data, Remembering, {"step": step}, tmp_path / "real")
    _, public = received_images(data, Remembering, {"step": step}, tmp_path / "public", **{"model.release": "public"})
    assert (copies_among(sent, data["x"]), len(sent)) == (0, 0 if step == 1 else len(public))
    assert copies_among(public, data["x"]) >= 6 * 10


def test_stacked_modules_send_no_copy(tmp_path):
    x = images(160)["x"].copy()
    x[:16] = np.linspace(0, 1, 16).reshape(4, 4)  # Each site has this image.
    run, sent = received_images({"x": x, "site": np.arange(160) % 16}, Memorising, {}, tmp_path / "run")
    assert run.summary["networks"]["stacked"] == 16
    assert (copies_among(sent, x), len(sent)) == (0, 16 * 2 * 2 * 40)
