"""Unpacks what each release has recorded, which is one archive in `archives/`; see record.py for its contents."""

import hashlib
import os
import shutil
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ARCHIVES = {file.name.removesuffix(".tar.xz"): file for file in sorted(HERE.glob("archives/*.tar.xz"))}
RELEASES = list(ARCHIVES)

OUTDATED = ["0e8a37a", "e177acb", "8866df5", "39448aa", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"]
"""The releases whose runs and studies open, but do not continue."""

RESUMABLE = [release for release in RELEASES if release not in OUTDATED]

PUBLISHED = HERE.parents[2] / "shared" / "releases"
"""Further runs and programs of each release, beside the checkout. Their tests are skipped if the folder is missing."""


def _unpacked():
    """Returns a folder with one folder for each release. It is written once for each set of archives."""
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in ARCHIVES.values())).hexdigest()[:12]
    folder = HERE / ".unpacked" / digest
    if not folder.is_dir():
        folder.parent.mkdir(exist_ok=True)
        draft = Path(tempfile.mkdtemp(dir=folder.parent))
        for release, file in ARCHIVES.items():
            with tarfile.open(file) as archive:
                archive.extractall(draft / release, filter="data")
        try:
            os.rename(draft, folder)
        except OSError:  # Another process of the same test run was faster.
            shutil.rmtree(draft)
    return folder


RECORDED = _unpacked()
"""The folder in which tests read these files. They must not write to it."""


def unpack_runs(release, folder):
    """Copies the runs, studies and audits of a release into a folder, and returns that folder."""
    for name in ("runs.tar.xz", "private.tar.xz"):
        with tarfile.open(RECORDED / release / name) as archive:
            archive.extractall(folder, filter="data")
    return folder
