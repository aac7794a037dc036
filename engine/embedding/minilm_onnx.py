"""The layers of MiniLM as an ONNX graph, built from the header of the safetensors file with the weights.

The graph refers to each weight as a range of that file, which ONNX Runtime maps into memory. So there is no exported,
transposed or copied version that could differ from the published one. The graph is built at each load, in a few
milliseconds. Only eight protobuf messages of ONNX are needed: writing them takes fewer lines than the ONNX package
takes megabytes (31). The quantized graph comes with its matrices as arrays, rounded to integers.

Texts are token ids of equal length, since there is no attention mask and padding would count as words. The output has a
vector for each token, not for each text: ONNX Runtime sums the tokens of a single text in another order than those of
several, so the last bits of a vector would depend on the batch of its text.
"""

import json
import marshal
import struct
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

WIDTH = 384
HEADS = 12
IR_VERSION, OPERATOR_SET = 9, 20
"""Version of the ONNX file format, and of its operator set: the first one with Gelu."""

RUNTIME_DOMAIN = "com.microsoft"
"""Domain of the operators that ONNX Runtime adds to the standard ones."""

FLOAT, INT8, INT64 = 1, 3, 7

MAX_QUANTIZED_WEIGHT = 64
"""x86 processors without VNNI add two products of an input (up to 255) and a weight in 16 bits, and saturate. With
weights up to 64 they can't, so the integer products are exact on every processor."""


@dataclass(frozen=True, slots=True)
class Graph:
    """A model as serialized ONNX, and the matrices that it refers to by name. ONNX Runtime would keep a second copy of
    them if they were serialized too."""

    serialized: bytes
    matrices: Mapping[str, NDArray[np.int8]]

    def to_bytes(self) -> bytes:
        matrices = {name: (matrix.shape, matrix.tobytes()) for name, matrix in self.matrices.items()}
        return marshal.dumps((self.serialized, matrices))

    @classmethod
    def from_bytes(cls, content: bytes) -> Graph:
        serialized, matrices = marshal.loads(content)
        return cls(
            serialized, {name: np.frombuffer(data, np.int8).reshape(shape) for name, (shape, data) in matrices.items()}
        )


@dataclass(frozen=True, slots=True)
class Adapter:
    """What a fine-tuning adds to the published weights. `arrays` has the difference of a small weight under its name,
    and that of a matrix as the product of `NAME.left` and `NAME.right`. `segments` (segments, WIDTH) takes the place of
    the embeddings of token types. `digest` identifies it."""

    arrays: Mapping[str, NDArray[np.float32]]
    digest: str

    def read_difference(self, name: str) -> NDArray[np.float32] | None:
        if f"{name}.left" in self.arrays:
            product: NDArray[np.float32] = self.arrays[f"{name}.left"] @ self.arrays[f"{name}.right"]
            return product
        return self.arrays.get(name)


def build_graph(weights: Path, layers: int, adapter: Adapter | None = None) -> Graph:
    """Return the graph from `ids` (texts, tokens) to `tokens` (texts · tokens, WIDTH). With an adapter, it also takes
    `segments`, in the shape of `ids`."""
    return _GraphBuilder(weights, adapter).build(layers)


def build_sampling_graph(weights: Path, layers: int, adapter: Adapter | None = None) -> Graph:
    """Return the same graph with the input of each linear layer as a further output."""
    return _SamplingGraphBuilder(weights, adapter).build(layers)


def build_quantized_graph(
    weights: Path, layers: int, samples: Mapping[str, NDArray[np.float32]], adapter: Adapter | None = None
) -> Graph:
    """Return the graph in 8 bits, which must be given one text at a time. `samples` are the outputs of the sampling
    graph for some ordinary texts, by name."""
    return _QuantizedGraphBuilder(weights, samples, adapter).build(layers)


class _GraphBuilder:
    def __init__(self, weights: Path, adapter: Adapter | None) -> None:
        self._adapter = adapter
        with weights.open("rb") as file:
            (size,) = struct.unpack("<Q", file.read(8))
            self._weight_header = json.loads(file.read(size))
        self._weights_file, self._data_start = weights, 8 + size
        self._nodes: list[bytes] = []
        self._constants: list[bytes] = []
        self._matrices: dict[str, NDArray[np.int8]] = {}
        self._outputs = {"tokens": WIDTH}
        self._row_shape = self._integers("row shape", -1, WIDTH)

    def build(self, layers: int) -> Graph:
        """Every operation works on rows of one token each, (texts · tokens, WIDTH), except for the attention between
        tokens."""
        rows = self._op("Reshape", "rows", self._embed_tokens(), self._row_shape)
        rows = self._normalize("embedded", rows, "embeddings.LayerNorm")
        for number in range(layers):
            layer = f"encoder.layer.{number}."
            attended = self._op("Reshape", f"{layer}flat", self._attend(rows, layer), self._row_shape)
            attended = self._linear(attended, f"{layer}attention.output.dense")
            rows = self._add_and_normalize(f"{layer}attended", attended, rows, f"{layer}attention.output.LayerNorm")
            expanded = self._op("Gelu", f"{layer}wide", self._linear(rows, f"{layer}intermediate.dense"))
            rows = self._add_and_normalize(
                f"{layer}out", self._narrow(expanded, f"{layer}output.dense"), rows, f"{layer}output.LayerNorm"
            )
        self._op("Identity", "tokens", rows)
        inputs = ("ids", "segments") if self._adapter else ("ids",)
        fields = [
            *(_message(1, node) for node in self._nodes),
            _text(2, "minilm"),
            *(_message(5, constant) for constant in self._constants),
            *(_message(11, _value_info(name, INT64, "texts", "count")) for name in inputs),
            *(_message(12, _value_info(name, FLOAT, "rows", width)) for name, width in self._outputs.items()),
        ]
        operator_sets = _message(8, _integer(2, OPERATOR_SET)) + _message(8, _text(1, RUNTIME_DOMAIN) + _integer(2, 1))
        return Graph(_integer(1, IR_VERSION) + _message(7, b"".join(fields)) + operator_sets, self._matrices)

    # Operations

    def _embed_tokens(self) -> str:
        """Add up the embeddings of word, position and type. Without an adapter, all tokens have the first type."""
        zero, one = self._integers("zero", 0), self._integers("one", 1)
        words = self._op("Gather", "words", self._weight("embeddings.word_embeddings.weight"), "ids")
        count = self._op("Shape", "count", "ids", start=1, end=2)
        positions = self._op("Slice", "positions", self._weight("embeddings.position_embeddings.weight"), zero, count)
        if self._adapter:
            table = self._floats("segment embeddings", self._adapter.arrays["segments"])
            token_type = self._op("Gather", "type", table, "segments")
        else:
            token_type = self._op("Slice", "type", self._weight("embeddings.token_type_embeddings.weight"), zero, one)
        return self._op("Add", "sum", words, self._op("Add", "position and type", positions, token_type))

    def _attend(self, rows: str, layer: str) -> str:
        """Return what each token takes from the tokens of its text: (texts, tokens, HEADS, WIDTH / HEADS)."""
        text_shape, heads = self._op("Shape", f"{layer}text shape", "ids"), self._integers(f"{layer}heads", HEADS, -1)
        head_shape = self._op("Concat", f"{layer}head shape", text_shape, heads, axis=0)
        projections = {}
        for name, order in (("query", (0, 2, 1, 3)), ("key", (0, 2, 3, 1)), ("value", (0, 2, 1, 3))):
            linear = self._linear(rows, f"{layer}attention.self.{name}")
            split = self._op("Reshape", f"{layer}{name} split", linear, head_shape)
            projections[name] = self._op("Transpose", f"{layer}{name}", split, perm=order)
        scores = self._op("MatMul", f"{layer}scores", projections["query"], projections["key"])
        scale = self._constant(f"{layer}scale", FLOAT, (), struct.pack("<f", (WIDTH / HEADS) ** -0.5))
        weights = self._op("Softmax", f"{layer}weights", self._op("Mul", f"{layer}scaled", scores, scale), axis=-1)
        attended = self._op("MatMul", f"{layer}context", weights, projections["value"])
        return self._op("Transpose", f"{layer}joined", attended, perm=(0, 2, 1, 3))

    def _linear(self, rows: str, name: str) -> str:
        return self._op("Gemm", name, rows, self._weight(f"{name}.weight"), self._weight(f"{name}.bias"), transB=1)

    def _narrow(self, rows: str, name: str) -> str:
        """Project the wide rows in the middle of a layer back to WIDTH."""
        return self._linear(rows, name)

    def _add_and_normalize(self, name: str, rows: str, residual: str, norm: str) -> str:
        return self._normalize(name, self._op("Add", f"{name} sum", rows, residual), norm)

    def _normalize(self, name: str, rows: str, norm: str) -> str:
        scale, bias = self._weight(f"{norm}.weight"), self._weight(f"{norm}.bias")
        return self._op("LayerNormalization", name, rows, scale, bias, axis=-1, epsilon=1e-12)

    # ONNX messages. The numbers are those of the protobuf fields.

    def _op(self, kind: str, out: str, *inputs: str, **attributes: int | float | tuple[int, ...]) -> str:
        self._add_node(kind, (out,), *inputs, **attributes)
        return out

    def _add_node(
        self, kind: str, outputs: tuple[str, ...], *inputs: str, **attributes: int | float | tuple[int, ...]
    ) -> None:
        """`kind` is an operator, after its domain if it isn't a standard one. An empty input is one that is omitted."""
        domain, _, operator = kind.rpartition(".")
        node = b"".join(_text(1, name) for name in inputs) + b"".join(_text(2, name) for name in outputs)
        node += _text(4, operator) + _text(7, domain)
        self._nodes.append(node + b"".join(_message(5, _attribute(name, value)) for name, value in attributes.items()))

    def _weight(self, name: str) -> str:
        """Refer to a weight by its range in the weights file, unless the adapter changes it."""
        if self._adapter and (name in self._adapter.arrays or f"{name}.left" in self._adapter.arrays):
            return self._floats(name, self._read_weight(name))
        start, end = self._weight_header[name]["data_offsets"]
        offset = self._data_start + start
        location = {"location": self._weights_file.name, "offset": str(offset), "length": str(end - start)}
        return self._external(name, FLOAT, self._weight_header[name]["shape"], location)

    def _read_weight(self, name: str) -> NDArray[np.float32]:
        (start, end), shape = self._weight_header[name]["data_offsets"], self._weight_header[name]["shape"]
        numbers = np.fromfile(self._weights_file, "<f4", (end - start) // 4, offset=self._data_start + start)
        difference = self._adapter.read_difference(name) if self._adapter else None
        return numbers.reshape(shape) if difference is None else numbers.reshape(shape) + difference

    def _floats(self, name: str, values: NDArray[np.float32]) -> str:
        return self._constant(name, FLOAT, values.shape, values.tobytes())

    def _external(self, name: str, kind: int, shape: tuple[int, ...] | list[int], location: Mapping[str, str]) -> str:
        entries = b"".join(_message(13, _text(1, key) + _text(2, value)) for key, value in location.items())
        self._constants.append(_tensor(name, kind, shape) + entries + _integer(14, 1))
        return name

    def _integers(self, name: str, *values: int) -> str:
        return self._constant(name, INT64, (len(values),), struct.pack(f"<{len(values)}q", *values))

    def _constant(self, name: str, kind: int, shape: tuple[int, ...], raw: bytes) -> str:
        self._constants.append(_tensor(name, kind, shape) + _message(9, raw))
        return name


class _SamplingGraphBuilder(_GraphBuilder):
    def _linear(self, rows: str, name: str) -> str:
        self._outputs[rows] = self._weight_header[f"{name}.weight"]["shape"][1]
        return super()._linear(rows, name)


class _QuantizedGraphBuilder(_GraphBuilder):
    """The same layers, with the products by weights in 8-bit integers. Each operator scales its input by the largest
    and smallest number in it, so the vectors of a batch would depend on each other."""

    def __init__(self, weights: Path, samples: Mapping[str, NDArray[np.float32]], adapter: Adapter | None) -> None:
        super().__init__(weights, adapter)
        self._samples = samples

    def _attend(self, rows: str, layer: str) -> str:
        """Return (1, tokens, WIDTH), from one operator for the three projections and the attention."""
        names = [f"{layer}attention.self.{name}" for name in ("query", "key", "value")]
        rows, matrix, scales, bias = self._quantize(rows, *names)
        text = self._op("Reshape", f"{layer}text", rows, self._integers(f"{layer}text shape", 1, -1, WIDTH))
        integers, scale, zero = f"{layer}integers", f"{layer}scale", f"{layer}zero"
        self._add_node("DynamicQuantizeLinear", (integers, scale, zero), text)
        inputs = (integers, matrix, bias, scale, scales, "", zero)
        return self._op(f"{RUNTIME_DOMAIN}.QAttention", f"{layer}context", *inputs, num_heads=HEADS)

    def _linear(self, rows: str, name: str) -> str:
        *inputs, bias = self._quantize(rows, name)
        return self._op(f"{RUNTIME_DOMAIN}.DynamicQuantizeMatMul", name, *inputs, "", bias)

    def _narrow(self, rows: str, name: str) -> str:
        """Scale each token by itself: a few have very large numbers here, which would leave few bits for the others."""
        _, matrix, scales, bias = self._quantize(rows, name, is_balanced=False)
        largest = self._op("ReduceMax", f"{name} largest", rows, self._integers(f"{name} axis", 1))
        # The rows come from Gelu, which is at least -0.17, and may have no positive number.
        scale = self._op("Max", f"{name} scale", largest, self._floats(f"{name} least", np.array([0.17], np.float32)))
        scaled = self._op("Div", f"{name} scaled", rows, scale)
        product = self._op(f"{RUNTIME_DOMAIN}.DynamicQuantizeMatMul", f"{name} product", scaled, matrix, scales)
        return self._op("Add", name, self._op("Mul", f"{name} rescaled", product, scale), bias)

    def _quantize(self, rows: str, *names: str, is_balanced: bool = True) -> tuple[str, str, str, str]:
        """Return the operands of these linear layers as one: the input, a matrix of integers (inputs, outputs), and a
        scale and a bias for each output."""
        matrix, sample = self._read_weights([f"{name}.weight" for name in names]), self._samples[rows]
        mean_input = sample.mean(axis=0)
        if is_balanced:
            # A few columns of the input are twenty times as large as the others, which would leave those few bits. So
            # each column shares its range equally with its weights.
            factors = np.sqrt(np.abs(matrix).max(axis=0) / np.abs(sample).max(axis=0))
            rows = self._op("Mul", f"{names[0]} balanced", rows, self._floats(f"{names[0]} factors", factors))
            matrix, mean_input = matrix / factors, mean_input * factors
        scales = np.abs(matrix).max(axis=1) / np.float32(MAX_QUANTIZED_WEIGHT)
        integers = np.rint(matrix / scales[:, None])
        # The mean over a text's tokens evens out rounding errors, except for the part that all tokens have in common.
        mean_error = ((integers * scales[:, None] - matrix) * mean_input).sum(axis=1)
        bias = self._read_weights([f"{name}.bias" for name in names]) - mean_error
        name = f"{names[0]} integers"
        self._matrices[name] = integers.astype(np.int8).T.copy()
        self._external(name, INT8, matrix.T.shape, {"location": name})
        return rows, name, self._floats(f"{names[0]} scales", scales), self._floats(f"{names[0]} biases", bias)

    def _read_weights(self, names: list[str]) -> NDArray[np.float32]:
        """Return these weights, joined along their first axis."""
        return np.concatenate([self._read_weight(name) for name in names])


def _tensor(name: str, kind: int, shape: tuple[int, ...] | list[int]) -> bytes:
    return b"".join(_integer(1, length) for length in shape) + _integer(2, kind) + _text(8, name)


def _value_info(name: str, kind: int, *lengths: int | str) -> bytes:
    """Return the description of an input or output. A length given as a name is known only at run time."""
    shape = b"".join(
        _message(1, _text(2, length) if isinstance(length, str) else _integer(1, length)) for length in lengths
    )
    return _text(1, name) + _message(2, _message(1, _integer(1, kind) + _message(2, shape)))


def _attribute(name: str, value: int | float | tuple[int, ...]) -> bytes:
    match value:
        case tuple():
            return _text(1, name) + b"".join(_integer(8, item) for item in value) + _integer(20, 7)
        case int():
            return _text(1, name) + _integer(3, value) + _integer(20, 2)
        case _:
            return _text(1, name) + _varint(2 << 3 | 5) + struct.pack("<f", value) + _integer(20, 1)


# Protobuf


def _varint(number: int) -> bytes:
    """Encode a number with seven bits per byte, lowest first. A negative number is encoded as its 64-bit complement."""
    number &= (1 << 64) - 1
    encoded = bytearray()
    while number > 127:
        encoded.append(number & 127 | 128)
        number >>= 7
    return bytes([*encoded, number])


def _integer(field: int, number: int) -> bytes:
    return _varint(field << 3) + _varint(number)


def _message(field: int, message: bytes) -> bytes:
    return _varint(field << 3 | 2) + _varint(len(message)) + message


def _text(field: int, text: str) -> bytes:
    return _message(field, text.encode())
