"""Set up the client of Hugging Face, from which the models are downloaded."""

import logging

_MAX_TIMEOUT_SECONDS = 86_400
"""A huge number in HF_HUB_ETAG_TIMEOUT is meant as no limit, but the wait for a connection overflows at 25 days."""


def configure_hub_client() -> None:
    from huggingface_hub import constants

    logging.getLogger("huggingface_hub").setLevel(logging.ERROR)  # It would print every attempt.
    constants.HF_HUB_ETAG_TIMEOUT = min(constants.HF_HUB_ETAG_TIMEOUT, _MAX_TIMEOUT_SECONDS)
    constants.HF_HUB_DOWNLOAD_TIMEOUT = min(constants.HF_HUB_DOWNLOAD_TIMEOUT, _MAX_TIMEOUT_SECONDS)
