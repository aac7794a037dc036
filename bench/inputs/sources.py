"""The inputs that can be built, each with its public source, and the check that a checkout gives the measured data."""

import csv
import hashlib
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from zipfile import BadZipFile

from bench.inputs import beam, chunking, linked, locomo, memora, xquad
from bench.inputs.files import Entry


@dataclass(frozen=True)
class Source:
    url: str
    commit: str


@dataclass(frozen=True)
class Input:
    """`digest` is that of the entries on which the manual's figures were measured."""

    source: Source
    build: Callable[[Path], list[Entry]]
    digest: str


LOCOMO = Source("https://github.com/snap-research/locomo", "e76cdff4a04fce19090596d49862fe87a5c15aaa")
BEAM = Source("https://github.com/mohammadtavakoli78/BEAM", "b2a3ee8ba12d68f83143dda191097dc3e028ddd3")
MEMORA = Source("https://github.com/geniesinc/Memora", "a6493188efc836d6511ed5e4163fe3ba87da30ff")
CHUNKING = Source("https://github.com/brandonstarxel/chunking_evaluation", "d451fc4cf56e417b755994b4ca5212fd5057c0d2")
MIGRES = Source("https://github.com/AdelWang/MIGRES", "1de6265c9ca1014054d6ba875738e785830908f8")
XQUAD = Source("https://github.com/google-deepmind/xquad", "7d30520c717524000f0d9d2f9c10a069acd9d285")

INPUTS = {
    "locomo": Input(LOCOMO, locomo.build_held_out_half, "60aef661f8862bba"),
    "locomo-tuning": Input(LOCOMO, locomo.build_tuning_half, "5ef0e14f2ca5a0a7"),
    "beam": Input(BEAM, beam.build_chats, "cbfe3e2f984c7c3b"),
    "diaries": Input(MEMORA, memora.build_diaries, "1ae08769a2e8493c"),
    "chunking": Input(CHUNKING, chunking.build_documents, "e44496691bf3670d"),
    "linked": Input(MIGRES, linked.build_sets, "2ca2789de76e3eb7"),
    "xquad": Input(XQUAD, xquad.build_english, "f1ff4c6e38d6deb4"),
    "xquad-languages": Input(XQUAD, xquad.build_other_languages, "c24984062c9998b6"),
}


class CheckoutError(Exception):
    """A folder doesn't have the data that an input is built from."""

    def __init__(self, problem: str, source: Source) -> None:
        super().__init__(
            f"{problem}\nClone {source.url}, run `git checkout {source.commit}` in it, and name its folder."
        )


def compute_digest(entries: list[Entry]) -> str:
    return hashlib.sha256(json.dumps(entries, sort_keys=True).encode()).hexdigest()[:16]


def build_input(wanted: Input, checkout: Path) -> list[Entry]:
    """Return the entries of an input. Raise `CheckoutError` unless they are the measured ones: a checkout that lacks
    one file among thousands would otherwise change a figure unnoticed."""
    if not checkout.is_dir():
        raise CheckoutError(f"NO_CHECKOUT: {checkout} is not a folder.", wanted.source)
    try:
        entries = wanted.build(checkout)
    except OSError as error:
        raise CheckoutError(f"MISSING_FILE: can't read {error.filename}: {error.strerror}.", wanted.source) from error
    except (ValueError, LookupError, TypeError, AttributeError, BadZipFile, csv.Error) as error:
        problem = (
            f"WRONG_FORMAT: a file in {checkout} is damaged or has another format ({type(error).__name__}: {error})."
        )
        raise CheckoutError(problem, wanted.source) from error
    if (digest := compute_digest(entries)) != wanted.digest:
        problem = f"OTHER_DATA: {checkout} is incomplete or of another version (digest {digest}, not {wanted.digest})."
        raise CheckoutError(problem, wanted.source)
    return entries
