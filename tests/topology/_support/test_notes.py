"""Notes keep their kinds and remedies, and are worded for the command or for Python."""

import copy
import json
import pickle
import shlex

import pytest

from nashgossip.runners.experiments.files.overrides import with_settings
from nashgossip.topology._support.notes import Note, Remedy, for_command, has_kind, in_python, not_about, reports

from ...notes import remedies

NOTE = Note("left out", Note("; keep it with ", Remedy("data.drop", None), kind="guess"), about="id", kind="left out")


@pytest.mark.parametrize("copied", [copy.deepcopy, lambda note: pickle.loads(pickle.dumps(note))])
@pytest.mark.parametrize("note", [NOTE, in_python(NOTE)])
def test_a_copy_keeps_the_text_and_the_values(copied, note):
    for other in (copied(note), copied(ValueError(note)).args[0]):
        assert (other, other.about, other.kind) == (note, "id", "left out")
        assert has_kind(other, "guess")
        assert remedies(other) == [Remedy("data.drop", None)]


def test_a_plain_text_has_no_kind_and_no_subject():
    text = json.loads(json.dumps(NOTE))
    assert text == NOTE
    assert not has_kind(text, "left out")
    assert not_about("id", [NOTE, text]) == (text,)
    assert in_python(text) is text


def test_the_wording_can_be_changed_back():
    assert for_command(in_python(NOTE)) == NOTE != in_python(NOTE)


def test_words_of_the_data_are_not_taken_for_options():
    note = Note("'--label' is the label; ", Remedy("data.label", "a b"))
    assert note == "'--label' is the label; --label 'a b'"
    assert in_python(note) == "'--label' is the label; label=\"a b\""


@pytest.mark.parametrize("value", [None, False, 0.2, "real", ["a", "b"], {"owner's no. 1": "real"}])
def test_both_wordings_give_the_value(value):
    remedy = Remedy("data.options", value)
    _, setting = shlex.split(str(remedy))
    assert with_settings({}, [setting]) == {"data": {"options": value}}
    assert eval(f"dict({remedy.in_python()})") == {"settings": {"data.options": value}}


def test_an_error_reports_the_kind_of_its_cause():
    error = ValueError("player 1 cannot be built")
    assert not reports(error, "missing extra")
    error.__context__ = ImportError(Note("no torch", kind="missing extra"))
    assert reports(error, "missing extra")
