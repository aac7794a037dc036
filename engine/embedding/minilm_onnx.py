"""The layers of MiniLM as an ONNX graph, built from the header of the safetensors file with the weights.

The graph refers to each weight as a range of that file, which ONNX Runtime maps into memory. So there is no exported,
transposed or copied version that could differ from the published one. The graph is built at each load, in a few
milliseconds. Only eight protobuf messages of ONNX are needed: writing them takes fewer lines than the ONNX package
takes megabytes (31).

Texts are token ids of equal length, since there is no attention mask and padding would count as words. The output has a
vector for each token, not for each text: ONNX Runtime sums the tokens of a single text in another order than those of
several, so the last bits of a vector would depend on the batch of its text.
"""

import json
import struct
from pathlib import Path

WIDTH = 384
HEADS = 12
IR_VERSION, OPERATOR_SET = 9, 20
"""Version of the ONNX file format, and of its operator set: the first one with Gelu."""

FLOAT, INT64 = 1, 7


def build_graph(weights: Path, layers: int) -> bytes:
    """Return the model as serialized ONNX: `ids` (texts, tokens) to `tokens` (texts · tokens, WIDTH)."""
    return _GraphBuilder(weights).serialize(layers)


class _GraphBuilder:
    def __init__(self, weights: Path) -> None:
        with weights.open("rb") as file:
            (size,) = struct.unpack("<Q", file.read(8))
            self._weight_header = json.loads(file.read(size))
        self._location, self._data_start = weights.name, 8 + size
        self._nodes: list[bytes] = []
        self._constants: list[bytes] = []

    def serialize(self, layers: int) -> bytes:
        """Every operation works on rows of one token each, (texts · tokens, WIDTH), except for the attention between
        tokens."""
        row_shape = self._integers("row shape", -1, WIDTH)
        count = self._integers("heads", HEADS, -1)
        head_shape = self._op("Concat", "head shape", self._op("Shape", "text shape", "ids"), count, axis=0)
        rows = self._op("Reshape", "rows", self._embed_tokens(), row_shape)
        rows = self._normalize("embedded", rows, "embeddings.LayerNorm")
        scale = self._constant("scale", FLOAT, (), struct.pack("<f", (WIDTH / HEADS) ** -0.5))
        for number in range(layers):
            layer = f"encoder.layer.{number}."
            projections = {}
            for name, order in (("query", (0, 2, 1, 3)), ("key", (0, 2, 3, 1)), ("value", (0, 2, 1, 3))):
                linear = self._linear(rows, f"{layer}attention.self.{name}")
                split = self._op("Reshape", f"{layer}{name} split", linear, head_shape)
                projections[name] = self._op("Transpose", f"{layer}{name}", split, perm=order)
            attention_scores = self._op("MatMul", f"{layer}scores", projections["query"], projections["key"])
            attention_weights = self._op(
                "Softmax", f"{layer}weights", self._op("Mul", f"{layer}scaled", attention_scores, scale), axis=-1
            )
            attended = self._op("MatMul", f"{layer}context", attention_weights, projections["value"])
            attended = self._op("Transpose", f"{layer}joined", attended, perm=(0, 2, 1, 3))
            attended = self._linear(
                self._op("Reshape", f"{layer}flat", attended, row_shape), f"{layer}attention.output.dense"
            )
            rows = self._add_and_normalize(f"{layer}attended", attended, rows, f"{layer}attention.output.LayerNorm")
            expanded = self._op("Gelu", f"{layer}wide", self._linear(rows, f"{layer}intermediate.dense"))
            rows = self._add_and_normalize(
                f"{layer}out", self._linear(expanded, f"{layer}output.dense"), rows, f"{layer}output.LayerNorm"
            )
        self._op("Identity", "tokens", rows)
        graph_message = b"".join(_message(1, node) for node in self._nodes)
        graph_message += _text(2, "minilm") + b"".join(_message(5, constant) for constant in self._constants)
        graph_message += _message(11, _value_info("ids", INT64, "texts", "count")) + _message(
            12, _value_info("tokens", FLOAT, "rows", WIDTH)
        )
        return _integer(1, IR_VERSION) + _message(7, graph_message) + _message(8, _integer(2, OPERATOR_SET))

    # Operations

    def _embed_tokens(self) -> str:
        """Add up the embeddings of word, position and sentence. All tokens belong to the first sentence."""
        zero, one = self._integers("zero", 0), self._integers("one", 1)
        words = self._op("Gather", "words", self._weight("embeddings.word_embeddings.weight"), "ids")
        count = self._op("Shape", "count", "ids", start=1, end=2)
        positions = self._op("Slice", "positions", self._weight("embeddings.position_embeddings.weight"), zero, count)
        token_type = self._op("Slice", "type", self._weight("embeddings.token_type_embeddings.weight"), zero, one)
        return self._op("Add", "sum", words, self._op("Add", "position and type", positions, token_type))

    def _linear(self, rows: str, name: str) -> str:
        return self._op("Gemm", name, rows, self._weight(f"{name}.weight"), self._weight(f"{name}.bias"), transB=1)

    def _add_and_normalize(self, name: str, rows: str, residual: str, norm: str) -> str:
        return self._normalize(name, self._op("Add", f"{name} sum", rows, residual), norm)

    def _normalize(self, name: str, rows: str, norm: str) -> str:
        scale, bias = self._weight(f"{norm}.weight"), self._weight(f"{norm}.bias")
        return self._op("LayerNormalization", name, rows, scale, bias, axis=-1, epsilon=1e-12)

    # ONNX messages. The numbers are those of the protobuf fields.

    def _op(self, kind: str, out: str, *inputs: str, **attributes: "int | float | tuple[int, ...]") -> str:
        node = b"".join(_text(1, name) for name in inputs) + _text(2, out) + _text(4, kind)
        self._nodes.append(node + b"".join(_message(5, _attribute(name, value)) for name, value in attributes.items()))
        return out

    def _weight(self, name: str) -> str:
        """Refer to a weight by its range in the weights file."""
        start, end = self._weight_header[name]["data_offsets"]
        location = {"location": self._location, "offset": str(self._data_start + start), "length": str(end - start)}
        entries = b"".join(_message(13, _text(1, key) + _text(2, value)) for key, value in location.items())
        self._constants.append(_tensor(name, FLOAT, self._weight_header[name]["shape"]) + entries + _integer(14, 1))
        return name

    def _integers(self, name: str, *values: int) -> str:
        return self._constant(name, INT64, (len(values),), struct.pack(f"<{len(values)}q", *values))

    def _constant(self, name: str, kind: int, shape: tuple[int, ...], raw: bytes) -> str:
        self._constants.append(_tensor(name, kind, shape) + _message(9, raw))
        return name


def _tensor(name: str, kind: int, shape: "tuple[int, ...] | list[int]") -> bytes:
    return b"".join(_integer(1, length) for length in shape) + _integer(2, kind) + _text(8, name)


def _value_info(name: str, kind: int, *lengths: int | str) -> bytes:
    """Return the description of an input or output. A length given as a name is known only at run time."""
    shape = b"".join(
        _message(1, _text(2, length) if isinstance(length, str) else _integer(1, length)) for length in lengths
    )
    return _text(1, name) + _message(2, _message(1, _integer(1, kind) + _message(2, shape)))


def _attribute(name: str, value: "int | float | tuple[int, ...]") -> bytes:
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
