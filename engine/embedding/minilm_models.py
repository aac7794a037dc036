"""The MiniLM models that can run on this machine, as they were published: their files, sizes and known vectors."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from engine.embedding.calibration import REFERENCE, Calibration

WEIGHTS, VOCABULARY = "model.safetensors", "tokenizer.json"

TEST_SENTENCES = (
    "Ada moved to Lisbon in the spring of 2023.",
    "In spring 2023 Ada went to live in Lisbon.",
    "Crème brûlée für ZOË, 日本語!",
    "The pump's sensor reads 4.2 bar since Monday.",
)
"""Sentences whose vectors are known for each model."""


@dataclass(frozen=True, slots=True)
class PublishedFile:
    """A file of a model as published."""

    size: int
    sha256: str


@dataclass(frozen=True, slots=True, kw_only=True)
class PublishedModel:
    """A model of sentence-transformers on Hugging Face."""

    title: str
    name: str
    revision: str
    """The commit that has the published files, whatever its publisher changes later."""
    files: Mapping[str, PublishedFile]
    layers: int
    reads_all_scripts: bool
    """Whether it was trained on more than Latin letters."""
    keeps_recall_in_8_bits: bool
    """Whether searches were measured to find as much with 8-bit products as with floats."""
    calibration: Calibration
    directory_setting: str
    install_command: str
    test_tokens_crc: int
    """CRC-32 of the tokens of `TEST_SENTENCES`, written as a list of lists."""
    test_vector_starts: Sequence[Sequence[float]]
    """The first numbers of the vectors of `TEST_SENTENCES`."""
    test_cosines: Sequence[Sequence[float]]

    @property
    def repository(self) -> str:
        return f"sentence-transformers/{self.name}"

    @property
    def megabytes(self) -> int:
        return round(sum(file.size for file in self.files.values()) / 1e6)


ENGLISH = PublishedModel(
    title="MiniLM",
    name="all-MiniLM-L6-v2",
    revision="1110a243fdf4706b3f48f1d95db1a4f5529b4d41",
    files={
        WEIGHTS: PublishedFile(90_868_376, "53aa51172d142c89d9012cce15ae4d6cc0ca6895895114379cacb4fab128d9db"),
        VOCABULARY: PublishedFile(466_247, "be50c3628f2bf5bb5e3a7f17b1f74611b2561a3a27eeab05e5aa30f411572037"),
    },
    layers=6,
    reads_all_scripts=False,
    keeps_recall_in_8_bits=True,
    calibration=REFERENCE,
    directory_setting="embedding.minilm_directory",
    install_command="embedder install",
    test_tokens_crc=0x9B023F4E,
    test_vector_starts=(
        (-0.00943, -0.09490, -0.00824, 0.04707, -0.02460, 0.02533),
        (-0.01261, -0.03232, 0.00371, 0.04676, -0.04637, 0.03435),
        (-0.02042, 0.00447, 0.10531, -0.08450, -0.07498, 0.03253),
        (0.03871, -0.00124, 0.05545, -0.03393, 0.01284, -0.03603),
    ),
    test_cosines=(
        (1.00000, 0.92741, -0.00551, 0.10108),
        (0.92741, 1.00000, -0.00664, 0.07111),
        (-0.00551, -0.00664, 1.00000, 0.01451),
        (0.10108, 0.07111, 0.01451, 1.00000),
    ),
)

MULTILINGUAL = PublishedModel(
    title="Multilingual MiniLM",
    name="paraphrase-multilingual-MiniLM-L12-v2",
    revision="e8f8c211226b894fcb81acc59f3b34ba3efd5f42",
    files={
        WEIGHTS: PublishedFile(470_641_600, "eaa086f0ffee582aeb45b36e34cdd1fe2d6de2bef61f8a559a1bbc9bd955917b"),
        VOCABULARY: PublishedFile(9_081_518, "2c3387be76557bd40970cec13153b3bbf80407865484b209e655e5e4729076b8"),
    },
    layers=12,
    reads_all_scripts=True,
    keeps_recall_in_8_bits=False,
    calibration=Calibration(unrelated=0.0, similar=0.703, no_match=0.016, full_match=1.046),
    directory_setting="embedding.multilingual_directory",
    install_command="embedder install --set embedder=multilingual",
    test_tokens_crc=0x077808B4,
    test_vector_starts=(
        (0.04056, -0.01670, -0.01469, 0.03467, 0.06786, 0.11689),
        (0.06489, -0.01026, -0.01107, 0.03450, 0.05425, 0.11825),
        (-0.03463, -0.03527, -0.00366, 0.03071, -0.02008, -0.04986),
        (-0.06409, 0.02548, -0.04885, -0.06058, 0.01156, -0.00227),
    ),
    test_cosines=(
        (1.00000, 0.96044, 0.07362, 0.05021),
        (0.96044, 1.00000, 0.09993, 0.03811),
        (0.07362, 0.09993, 1.00000, 0.00465),
        (0.05021, 0.03811, 0.00465, 1.00000),
    ),
)

MODELS = (ENGLISH, MULTILINGUAL)
