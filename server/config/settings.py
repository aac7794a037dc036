"""Load the settings of a process from flags, environment, a file and defaults, with the origin of each value.

Only the configured file is read. Unknown names are refused in every source, since a mistyped limit that is silently
ignored is noticed only when it is needed. All problems are reported at once. pydantic-settings finds and merges the
values; the error messages are our own.
"""

import os
import re
import tomllib
from abc import abstractmethod
from collections import ChainMap
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from types import NoneType
from typing import Annotated, Any, Literal, get_args, get_origin

from annotated_types import Ge, Gt, Le, Lt, MaxLen, MinLen
from platformdirs import user_data_path
from pydantic import BaseModel, ConfigDict, Field, TypeAdapter, ValidationError, model_validator
from pydantic.fields import FieldInfo
from pydantic_settings import (
    BaseSettings,
    EnvSettingsSource,
    InitSettingsSource,
    PydanticBaseSettingsSource,
    SettingsConfigDict,
    TomlConfigSettingsSource,
)

from engine.graph_engines import GraphEngine, choose_default_engine
from engine.limits import Limits
from memql.errors import Problem, Reason, Refusal, suggest_name
from server.config.attachment_settings import TranscriptionSettings, VisionSettings
from server.config.auth_settings import Auth, Tls
from server.config.backup_settings import BackupSettings
from server.config.cluster_settings import ClusterSettings
from server.config.import_limits import ImportLimits
from server.config.llm_providers import check_model_choice, expand_language_model, find_provider
from server.config.llm_settings import LanguageModelSettings
from server.config.request_limits import RequestLimits
from server.text_files import read_text

FILE = "memql.toml"
OTHER_VARIABLES = frozenset(
    {"MEMQL_CONFIG", "MEMQL_PYTHON", "MEMQL_EMBEDDING_KEY", "MEMQL_LLM_KEY", "MEMQL_KEY", "MEMQL_OIDC_CLIENT_SECRET"}
    | {"MEMQL_TRANSCRIPTION_KEY", "MEMQL_VISION_KEY"}
)
"""Variables that are not settings: the settings file, the Python of `./run`, the keys of the APIs of models,
the client's key, and the secret for single sign-on."""


def _find_console() -> Path:
    """Return the directory of the built console, in the installed package or beside the sources."""
    package = Path(__file__).parents[1]
    installed_console = package / "console"
    return installed_console if installed_console.is_dir() else package.parent / "web" / "dist"


def default_data_directory() -> Path:
    return user_data_path("memql", appauthor=False)


class Embedding(BaseModel):
    """Location of the embedder, and limits on a remote one."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    minilm_directory: Path = Field(default_factory=lambda: default_data_directory() / "models" / "all-minilm-l6-v2")
    """Directory of the MiniLM model, where `memql embedder install` puts it. All data directories share it."""
    multilingual_directory: Path = Field(
        default_factory=lambda: default_data_directory() / "models" / "multilingual-minilm-l12-v2"
    )
    """Directory of the model that embedder = multilingual uses."""
    threads: int = Field(0, ge=0, le=256)
    """Processors that MiniLM uses; 0 means those available to the process, up to 4, since other tasks run here, too."""
    precision: Literal["auto", "int8", "float32"] = "auto"
    """Numbers that MiniLM multiplies: int8 is faster, and float32 computes exactly as the published model. auto is
    int8 for the English model, on processors with AVX2 or Arm's dot product. Stored vectors stay valid."""
    base_url: str = Field("https://api.openai.com/v1", min_length=1)
    """The API that embedder = openai uses; any that is compatible with OpenAI's. Its key is read from the variable
    MEMQL_EMBEDDING_KEY, or OPENAI_API_KEY for OpenAI itself, because files and flags are copied and logged."""
    model: str = Field("text-embedding-3-small", min_length=1)
    """Model that the API uses. Vectors of different models are not comparable, so a change starts a new space."""
    dimensions: int = Field(1_536, ge=1, le=8_192)
    """Dimensions of the model's vectors; a response with another number is refused."""
    ask_dimensions: bool = False
    """Send `dimensions` to the API: some models can return shorter vectors, but many servers do not know the
    parameter."""
    query_prefix: str = Field("", max_length=1_000)
    """Sent to the API before each text that is searched for, if its model requires that: "query: " for e5."""
    document_prefix: str = Field("", max_length=1_000)
    """Sent to the API before each text that is stored: "passage: " for e5. A change starts a new space."""
    text_characters: int = Field(20_000, ge=1)
    """Maximum length of a text that is sent; the rest is cut off. Longer texts would exceed the 8,000 tokens that most
    models accept."""
    batch_texts: int = Field(256, ge=1, le=2_048)
    """Maximum number of texts in a request. More save little time, and all are lost if the request fails. If the
    API rejects so many, they are sent in halves."""
    batch_characters: int = Field(400_000, ge=1)
    """Maximum total length of the texts in a request: some 100,000 tokens, of the 300,000 that OpenAI accepts."""
    timeout_seconds: float = Field(30, gt=0)
    """Timeout of a request."""
    read_seconds: float = Field(2, gt=0, le=3_600)
    """Time for which a search or a context waits for the vector of its text, before it uses words alone. Raise it for
    a slow API, such as a large model without a graphics card."""
    attempts: int = Field(4, ge=1, le=20)
    """Attempts per request while the API is busy, slow or failing. The wait doubles with each."""
    wait_seconds: float = Field(20, ge=0)
    """Maximum wait between two attempts. If the API demands a longer one, requests fail until then."""
    breaker_failures: int = Field(5, ge=1)
    """Consecutive failures after which the circuit breaker opens: requests then fail at once."""
    rest_seconds: float = Field(30, ge=0)
    """Time for which the circuit breaker stays open, before one request tests whether the API has recovered."""
    price: float = Field(0.02, ge=0)
    """Price of a million tokens, in the currency of `spend`; 0 for a free API."""
    spend: float = Field(5.0, ge=0)
    """Maximum that a server spends on the API, so that a runaway client does not end up on the bill. It is computed
    from the tokens that the API reports. The server's processes divide it, and each starts at 0."""


class Settings(BaseSettings):
    """Settings of one process. Use `load_settings` to read them from all sources; the constructor takes only its
    arguments and defaults."""

    model_config = SettingsConfigDict(frozen=True, extra="forbid", env_prefix="MEMQL_", env_nested_delimiter="__")

    data: Path = Field(default_factory=default_data_directory)
    """Directory of all tenants; the default is the system's directory for application data of the user."""
    host: str = Field("127.0.0.1", min_length=1)
    """Address to listen on. One that other machines can reach requires `hosts`, and TLS or `auth.plain_http`; every
    request then needs a key."""
    port: int = Field(8484, ge=0, le=65_535)
    """Port to listen on; 0 takes any free port."""
    processes: int = Field(1, ge=1, le=64)
    """Processes of the server, each of which can use a processor. A tenant, or each of its partitions, belongs to one
    of them, so several help if several of these are busy. Needs Linux."""
    hosts: str = ""
    """Accepted names in the `Host` header besides those of this machine, separated by commas. The check stops DNS
    rebinding: a page of another site can point its own name to this address, but cannot send a different name."""
    base_path: str = ""
    """Path under which a proxy serves this server, such as /memory/. The proxy may remove it from requests or not."""
    console: Path | None = Field(default_factory=_find_console)
    """Directory of the built web console. With none it is neither built nor served."""
    key_file: Path | None = None
    """File with the key that client commands send to a server. Default: the variable MEMQL_KEY, or `admin.key` for the
    server of this data directory."""
    tenant: str = Field("default", min_length=1, max_length=63)
    """Tenant of requests that name none, so that a single user need not deal with tenants. It always exists."""
    create_tenants: bool = False
    """Create a tenant when something is written to it. By default only `memql tenants create` does, so that a mistyped
    name is an error. Turn it on if the tenants are those of an identity provider."""
    graph_engine: GraphEngine = Field(default_factory=choose_default_engine)
    """Graph database. Ladybug, the successor of Kùzu, is experimental: it expands faster, but gets only patterns of
    one relation, since it loses matches of longer ones. A change rebuilds the graph from the journal."""
    embedder: Literal["auto", "none", "minilm", "multilingual", "openai"] = "auto"
    """Embedder for semantic search: auto is MiniLM if it is installed, and none otherwise. MiniLM is for English;
    multilingual is a larger one for 50 languages, which the server installs if it is missing. With none, search uses
    words only and adds a notice, and messages are labelled without their conversation. Only openai sends texts to
    another machine."""
    language_model: str = ""
    """Turns a language model on, which no other setting does: openai, gemini or ollama, perhaps with a model, as in
    ollama:qwen3:8b. Messages are then sent to its API. It sets the defaults of `llm.base_url` and `llm.model`; for
    another API that is compatible with OpenAI's, choose openai and set these two."""
    fact_extractor: Literal["auto", "parser", "rules"] = "auto"
    """What finds facts on this machine: a parser for English, or rules that find far fewer. auto is the parser if its
    model is installed, and rules otherwise. Beside a `language_model`, the parser reads documents and stands in if the
    model fails; with rules, no parser is loaded and nothing does that."""
    parser_directory: Path = Field(default_factory=lambda: default_data_directory() / "models" / "en-core-web-sm")
    """Directory of the parser's model, where `memql parser install` puts it. All data directories share it."""
    mask_stored_secrets: bool = False
    """Whether keys, tokens and passwords are masked in events and answers before they are stored, which can't be
    undone. They are always masked in what is derived from them, in contexts, and in what goes to a model's API."""
    webhook_destinations: str = ""
    """URLs at or below which administrators of tenants may create webhooks, separated by commas, such as
    https://app.example.org/hooks. Empty: the server sends none."""
    log_format: Literal["auto", "console", "json"] = "auto"
    """Format of log lines; auto is console on a terminal and JSON otherwise."""
    log_level: Literal["debug", "info", "warning", "error"] = "info"
    """Minimum severity of log lines."""
    auth: Auth = Auth()
    """Authentication of callers."""
    tls: Tls = Tls()
    """The certificate of the server."""
    embedding: Embedding = Field(default_factory=Embedding)
    """Location of the embedder, and limits on a remote one."""
    llm: LanguageModelSettings = LanguageModelSettings()
    """The language model that finds facts, and limits on its use."""
    transcription: TranscriptionSettings = TranscriptionSettings()
    """The model that transcribes the recordings in messages."""
    vision: VisionSettings = VisionSettings()
    """The model that describes the pictures in messages."""
    backup: BackupSettings = BackupSettings()
    """The backups that the server makes by itself."""
    cluster: ClusterSettings = ClusterSettings()
    """The cluster to which this server belongs."""
    limits: Limits = Limits()
    """Limits on what a tenant, a command or a read may use."""
    requests: RequestLimits = RequestLimits()
    """Limits on what one request may use."""
    imports: ImportLimits = ImportLimits()
    """Limits on the files that are imported."""

    @property
    def has_language_model(self) -> bool:
        return find_provider(self.language_model) is not None

    @model_validator(mode="before")
    @classmethod
    def _expand_language_model(cls, values: Mapping[str, Any]) -> Mapping[str, Any]:
        return expand_language_model(values)

    @classmethod
    def settings_customise_sources(
        cls,
        settings_cls: type[BaseSettings],
        init_settings: PydanticBaseSettingsSource,
        env_settings: PydanticBaseSettingsSource,
        dotenv_settings: PydanticBaseSettingsSource,
        file_secret_settings: PydanticBaseSettingsSource,
    ) -> tuple[PydanticBaseSettingsSource, ...]:
        """Disable the implicit sources of pydantic-settings: `load_settings` names environment and file explicitly."""
        return (init_settings,)


@dataclass(frozen=True, slots=True)
class LoadedSettings:
    """Settings, and the origin of each value by its full name, such as `port` or `limits.read_rows`."""

    settings: Settings
    origins: Mapping[str, str]


def setting_fields(model: type[BaseModel] = Settings, prefix: str = "") -> Iterator[tuple[str, FieldInfo]]:
    """Yield every setting with its full name, in the order of declaration."""
    for name, info in model.model_fields.items():
        table = table_model(info)
        if table:
            yield from setting_fields(table, f"{prefix}{name}.")
        else:
            yield prefix + name, info


def variable_name(name: str) -> str:
    """Return the environment variable of a setting: MEMQL_LIMITS__READ_ROWS for `limits.read_rows`."""
    return "MEMQL_" + name.replace(".", "__").upper()


def setting_value(settings: Settings, name: str) -> object:
    value: object = settings
    for part in name.split("."):
        value = getattr(value, part)
    return value


def load_settings(flags: Mapping[str, str], environ: Mapping[str, str], cwd: Path) -> LoadedSettings | Refusal:
    """Load the settings: flags take precedence over environment variables, those over the file, and the file over
    defaults.

    The keys of `flags` are as typed: `--port`, `--set limits.read_rows`.
    """
    file_name = flags.get("--config") or environ.get("MEMQL_CONFIG") or FILE
    sources = (_Flags(flags, cwd), _Environment(environ, cwd), _File(file_name, cwd))
    settings = Settings(_build_sources=(sources, {}))
    # Collect the problems of all sources: an invalid value is reported even if another source overrides it.
    if problems := [problem for source in reversed(sources) for problem in source.problems]:
        return Refusal(Reason.INVALID, tuple(problems))
    return LoadedSettings(
        settings, ChainMap(*(source.origins for source in sources), dict.fromkeys(dict(setting_fields()), "default"))
    )


class _Source(PydanticBaseSettingsSource):
    """Base of the three sources: converts the values that pydantic-settings finds to the types of their settings.

    Invalid and unknown values are left out and reported as problems. Only the file is typed (in TOML 8484 and "8484"
    differ); flags and variables are always text. Relative paths start at `folder`.
    """

    folder: Path
    problems: list[Problem]
    origins: dict[str, str]
    is_typed = False

    @abstractmethod
    def origin(self, name: str) -> str:
        """Return where the value of that name was set, for messages."""

    def __call__(self) -> dict[str, Any]:
        declared = dict(setting_fields())
        values: dict[str, object] = {}
        for name, raw_value in _flatten(super().__call__()):  # type: ignore[safe-super]  # found by the other base class
            origin = self.origin(name)
            if name not in declared:
                self.problems.append(_unknown_setting(name, origin, declared))
                continue
            value = _parse_value(name, declared[name], raw_value, origin, is_typed=self.is_typed)
            if isinstance(value, Problem):
                self.problems.append(value)
            else:
                values[name] = self.folder / value.expanduser() if isinstance(value, Path) else value
                self.origins[name] = origin
        return _nest(values)


class _Flags(_Source, InitSettingsSource):
    def __init__(self, flags: Mapping[str, str], cwd: Path) -> None:
        names = {flag: flag.removeprefix("--set ").removeprefix("--").replace("-", "_") for flag in flags}
        self._flags = {name: flag for flag, name in names.items() if flag != "--config"}
        declared = dict(setting_fields())
        self.folder, self.origins = cwd, {}
        self.problems = [
            _unknown_setting(name, self.origin(name), declared) for name in self._flags if name not in declared
        ]
        values: dict[str, object] = {name: flags[flag] for name, flag in self._flags.items() if name in declared}
        super().__init__(Settings, _nest(values))

    def origin(self, name: str) -> str:
        return f"flag {self._flags[name]}"


class _Environment(_Source, EnvSettingsSource):
    def __init__(self, environ: Mapping[str, str], cwd: Path) -> None:
        """Report unknown variables here, under their own names, and pass only the known ones to the library."""
        memql_variables = {key: value for key, value in sorted(environ.items()) if key.startswith("MEMQL_")}
        declared = dict(setting_fields())
        setting_variables = {variable_name(name) for name in declared}
        unknown_variables = memql_variables.keys() - setting_variables - OTHER_VARIABLES
        self.folder, self.origins = cwd, {}
        self.problems = [_unknown_setting(key, f"environment {key}", declared) for key in sorted(unknown_variables)]
        self._variables = {key.lower(): value for key, value in memql_variables.items() if key in setting_variables}
        super().__init__(Settings)

    def _load_env_vars(self) -> Mapping[str, str | None]:
        return self._variables

    def origin(self, name: str) -> str:
        return f"environment {variable_name(name)}"


class _File(_Source, TomlConfigSettingsSource):
    """The settings file, named in messages as the user gave it. The default file is optional."""

    is_typed = True

    def __init__(self, file_name: str, cwd: Path) -> None:
        self._file_name = file_name
        file = cwd / Path(file_name).expanduser()
        self.folder, self.origins, self.problems = file.parent, {}, []
        if not file.is_file() and (file_name != FILE or file.exists()):
            problem = "it can't be read: it is a directory" if file.is_dir() else "there is no such file"
            self.problems.append(Problem("SETTINGS_FILE", problem, file_name, "check --config or MEMQL_CONFIG"))
        super().__init__(Settings, file)

    def origin(self, name: str) -> str:
        return f"{self._file_name}: {name}"

    def _read_file(self, file_path: Any) -> dict[str, Any]:
        table = _read_toml(file_path, self._file_name)
        if isinstance(table, Problem):
            self.problems.append(table)
            return {}
        return table


def _read_toml(file: Path, file_name: str) -> dict[str, Any] | Problem:
    try:
        return tomllib.loads(read_text(file))
    except tomllib.TOMLDecodeError as error:
        # The parser's message is too technical for users; only the location is helpful.
        location = re.search(r"line (\d+), column (\d+)", str(error))
        location_text = f"line {location[1]}, column {location[2]}" if location else "its end"
        return Problem("SETTINGS_FILE", f"invalid TOML at {location_text}", file_name, "text values need quotes")
    except UnicodeDecodeError:
        return Problem("SETTINGS_FILE", "this is not UTF-8 text", file_name, "save it as UTF-8")
    except OSError as error:
        reason = os.strerror(error.errno).lower() if error.errno else "the disk failed"
        return Problem("SETTINGS_FILE", f"it can't be read: {reason}", file_name, "check --config or MEMQL_CONFIG")


def _flatten(
    table: Mapping[str, object], prefix: str = "", model: type[BaseModel] = Settings
) -> Iterator[tuple[str, object]]:
    """Flatten nested tables to full names. Only tables that the settings declare are opened; any other is an invalid
    value."""
    for key, value in table.items():
        info = model.model_fields.get(key)
        inner = table_model(info) if info else None
        if inner and isinstance(value, dict):
            yield from _flatten(value, f"{prefix}{key}.", inner)
        else:
            yield prefix + key, value


def _nest(values: Mapping[str, object]) -> dict[str, object]:
    result: dict[str, object] = {}
    for name, value in values.items():
        *tables, leaf = name.split(".")
        current = result
        for table in tables:
            inner = current.setdefault(table, {})
            assert isinstance(inner, dict)
            current = inner
        current[leaf] = value
    return result


def table_model(info: FieldInfo) -> type[BaseModel] | None:
    """Return the model of a table of settings, and None for a single setting."""
    kind = info.annotation
    return kind if isinstance(kind, type) and issubclass(kind, BaseModel) else None


def _parse_value(name: str, info: FieldInfo, raw_value: object, origin: str, *, is_typed: bool) -> object:
    """Convert a value to the type of its setting, or return a `Problem`."""
    if problem := check_model_choice(name, raw_value, origin):
        return problem

    kind: Any = info.annotation
    if NoneType in get_args(kind) and str(raw_value).lower() in ("", "none"):
        return None
    if kind == Path | None:
        kind = Path
    adapter = TypeAdapter[object](Annotated[kind, *info.metadata] if info.metadata else kind)
    try:
        # TOML has no type for paths; they are texts there, too.
        strict = is_typed and kind is not Path and Path not in get_args(kind)
        return adapter.validate_python(raw_value, strict=True) if strict else adapter.validate_strings(raw_value)
    except ValidationError:
        hint = suggest_name(str(raw_value), _choices(info))
        return Problem("SETTING_INVALID", f"`{name}` must be {describe_type(info)}, not {raw_value!r}", origin, hint)


def _unknown_setting(name: str, origin: str, names: Iterable[str]) -> Problem:
    if name.startswith("MEMQL_"):
        names = [*map(variable_name, names), *OTHER_VARIABLES]
    if any(each.startswith(f"{name}.") for each in names):
        return Problem("SETTING_INVALID", f"`{name}` is a table of settings, not a value", origin, f"write [{name}]")
    hint = suggest_name(name, names) or "`memql settings` lists all"
    return Problem("SETTING_UNKNOWN", f"there is no setting `{name}`", origin, hint)


def _choices(info: FieldInfo) -> tuple[str, ...]:
    return get_args(info.annotation) if get_origin(info.annotation) is Literal else ()


def describe_type(info: FieldInfo) -> str:
    """Describe the valid values of a setting, for messages."""
    choices = _choices(info)
    if choices:
        return f"{', '.join(choices[:-1])} or {choices[-1]}"
    nouns: dict[object, str] = {int: "a whole number", float: "a number", bool: "true or false", Path: "a path"}
    bounds = []
    for rule in info.metadata:
        match rule:
            case Ge(ge=minimum):
                bounds.append(f"at least {minimum}")
            case Gt(gt=minimum):
                bounds.append(f"more than {minimum}")
            case Le(le=maximum):
                bounds.append(f"at most {maximum}")
            case Lt(lt=maximum):
                bounds.append(f"less than {maximum}")
            case MinLen(min_length=minimum):
                bounds.append(f"at least {minimum} long")
            case MaxLen(max_length=maximum):
                bounds.append(f"at most {maximum} long")
    nouns |= {Path | None: "a path, or none", float | None: "none or a number"}
    noun = nouns.get(info.annotation, "text")
    return f"{noun}, {' and '.join(bounds)}" if bounds else noun
