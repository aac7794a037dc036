"""What a tenant needs of a model for recordings or pictures. `engine.memory.llm.attachment_readers` has the two."""

from typing import ClassVar, Protocol

from engine.openai_api.failure import ApiNames, Failure
from memql.text.attachments import Attachment


class AttachmentReader(Protocol):
    """A model for attachments of one `kind`, whose words become memories of a `category`."""

    kind: ClassVar[str]
    category: ClassVar[str]
    names: ClassVar[ApiNames]
    model: str

    def read(self, attachment: Attachment) -> str | Failure:
        """Return the model's words. A failure with `is_text_fault` is due to this attachment, and not to the API."""
