"""Generated rows are what users share, so they come with the privacy caveats of their run."""

import json
from pathlib import Path

import pytest

from nashgossip.runners import build_game, generate, load_experiment, play, read_run

from ...audits.test_quick_leak import TABLE, call, words
from ...audits.test_quick_leak import own_data as own_data
from ...cli.pictures import no_pictures as no_pictures

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")]

PRIVATE = f"{TABLE} --runner rounds --epsilon 20"


def test_inferred_categories_are_repeated_by_the_command_and_in_python():
    call(PRIVATE)
    categories, personal = read_run("run").summary["privacy"]["not_covered"]
    outcome = play(build_game(load_experiment("own.yaml")), moves=1, keep_states=True)
    Path("own.csv").unlink()
    assert categories in words(call("generate run --out rows.csv").output)
    for source in ("run", outcome):
        assert categories in generate(source, rows=5).notes
        assert personal not in generate(source, rows=5).notes

    summary = json.loads(Path("run/summary.json").read_text())
    assert summary["privacy"].pop("not_covered_in_rows") == [categories]  # Version 0.8 did not store this list.
    Path("run/summary.json").write_text(json.dumps(summary))
    assert [note for note in generate("run", rows=5).notes if note in (categories, personal)] == [categories]

    Path("run/summary.json").unlink()
    assert "not yet listed" in " ".join(generate("run", rows=5).notes)


def test_covered_rows_have_no_caveat():
    columns = "u: {kind: real}, v: {kind: real}, y: {kind: categorical, categories: ['no', 'yes']}"
    Path("s.yaml").write_text(f"columns: {{{columns}}}")
    call(f"{PRIVATE} --set data.schema=s.yaml")
    assert generate("run", rows=5).notes == ()


def test_players_without_a_budget_are_counted_and_their_leak_is_repeated():
    call(f"{PRIVATE} --set privacy.players.0.epsilon=.inf")
    notes = generate("run", rows=5).notes
    assert read_run("run").summary["leak"]["sentence"] in notes
    assert "2 of 3 players" in " ".join(notes)
