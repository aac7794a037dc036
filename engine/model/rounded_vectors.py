"""Unit vectors that are rounded to one byte for each number, so that they take a quarter of the space.

Only the local embedders round. Everywhere else a vector is float32, and storage packs it only if that loses nothing:
vectors of users and of APIs stay as they were given.
"""

from functools import cache

import numpy as np
from numpy.typing import NDArray

_MAX_NUMBER = 127


@cache
def packed_type(width: int) -> np.dtype[np.void]:
    """Return the type of a packed vector: whole numbers, and the factor that gives them the length one."""
    return np.dtype([("scale", "<f4"), ("numbers", "i1", (width,))])


def round_vectors(vectors: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return unit vectors of nearly the same directions that `pack_vectors` accepts."""
    return unpack_vectors(_round(vectors))


def pack_vectors(vectors: NDArray[np.float32]) -> NDArray[np.void] | None:
    """Return the vectors packed; None if one of them is not rounded, so that a bit of it would change."""
    packed = _round(vectors)
    return packed if unpack_vectors(packed).tobytes() == vectors.tobytes() else None


def are_rounded(vectors: NDArray[np.float32]) -> NDArray[np.bool_]:
    """Return for each vector whether rounding leaves its numbers as they are."""
    return np.asarray(np.equal(round_vectors(vectors), vectors).all(axis=1))


def unpack_vectors(packed: NDArray[np.void]) -> NDArray[np.float32]:
    """Return the vectors as float32. Each number is the result of one multiplication, which is the same on every
    machine: the digests of records depend on that."""
    vectors: NDArray[np.float32] = packed["numbers"].astype("<f4")
    vectors *= packed["scale"][:, None]
    return vectors


def _round(vectors: NDArray[np.float32]) -> NDArray[np.void]:
    largest = np.abs(vectors).max(axis=1, keepdims=True)
    packed = np.empty(len(vectors), packed_type(vectors.shape[1]))
    with np.errstate(all="ignore"):  # A vector without a direction gets no valid scale, so it is never packed.
        packed["numbers"] = numbers = np.rint(vectors / largest * _MAX_NUMBER)
        packed["scale"] = 1 / np.sqrt(np.einsum("ij,ij->i", numbers, numbers, dtype=np.float64))
    return packed
