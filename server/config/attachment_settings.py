"""Settings of the models for recordings and pictures: the tables `transcription` and `vision`."""

from pydantic import BaseModel, ConfigDict, Field


class TranscriptionSettings(BaseModel):
    """The model that transcribes the recordings in messages."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    model: str = ""
    """Model that transcribes recordings without a transcript, such as gpt-transcribe. They are then sent to its API.
    Empty: none is read."""
    base_url: str = ""
    """Its API; any that is compatible with OpenAI's. Default: `llm.base_url`, with that one's key. Another key is read
    from the variable MEMQL_TRANSCRIPTION_KEY."""
    timeout_seconds: float = Field(300, gt=0)
    """Timeout of a call. Attempts and pauses are those of `llm`."""


class VisionSettings(BaseModel):
    """The model that describes the pictures in messages."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    model: str = ""
    """Model that describes pictures, such as gpt-4.1-mini. They are then sent to its API. Empty: none is read."""
    base_url: str = ""
    """Its API; any that is compatible with OpenAI's. Default: `llm.base_url`, with that one's key. Another key is read
    from the variable MEMQL_VISION_KEY."""
    timeout_seconds: float = Field(300, gt=0)
    """Timeout of a call. Attempts and pauses are those of `llm`."""
