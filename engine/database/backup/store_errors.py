"""Say why an object store can't be used.

obstore has one exception for most failures, with the cause only in its text. That text also has whole URLs and
responses, which may contain credentials, so it is never shown.
"""

import re
from collections.abc import Mapping

_CHECK_ALL = "check the URL, the network, and the credentials, such as AWS_ACCESS_KEY_ID"
_CHECK_ADDRESS = "check the network and the address, such as AWS_ENDPOINT"
_CHECK_KEYS = "check the credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
CHECK_PROFILE = "check AWS_PROFILE and the files in ~/.aws, or sign in again with `aws sso login`"
MISSING_BUCKET = re.compile(r"<Code>(NoSuchBucket|ContainerNotFound)<")
_CAUSES = (
    (r"ProfileError", "the AWS profile gives no valid credentials", CHECK_PROFILE),
    (r"/latest/(api/token|meta-data)", "there are no credentials in variables, in ~/.aws or from a role",
     "set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
    (r"BadScheme", "its address begins with http://", "use https://, or set AWS_ALLOW_HTTP=true (AZURE_ALLOW_HTTP)"),
    (MISSING_BUCKET.pattern, "the bucket does not exist", "create it, or correct the first part of the URL"),
    (r"<Code>RequestTimeTooSkewed<", "the clock of this machine is wrong", "set it"),
    (r"<Code>(PermanentRedirect|AuthorizationHeaderMalformed)<|redirect without LOCATION",
     "the bucket is in another region", "set AWS_REGION"),
    (r"<Code>(InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken|AuthenticationFailed)<",
     "the credentials are not valid", _CHECK_KEYS),
    (r"status code: 40[13]", "access is denied", "allow these credentials to list, read, write and delete there"),
    (r"status code: 501", "it does not support a request", "backups need conditional writes (If-None-Match)"),
    (r"status code: (5\d\d|429)", "it fails, or is busy", "retry later"),
    (r"InvalidCertificate", "its certificate is not trusted", "add its authority to those of this system"),
    (r"InvalidContentType", "it does not respond with TLS", _CHECK_ADDRESS),
    (r"ConnectionRefused", "the connection was refused", _CHECK_ADDRESS),
    (r"dns error", "its host name is unknown", _CHECK_ADDRESS),
    (r"TimedOut", "a request took too long",
     "check the network; on a slow one, allow more time, as by AWS_TIMEOUT=1800s (GOOGLE_TIMEOUT, AZURE_TIMEOUT)"),
)  # fmt: skip
"""Patterns in the text of an error, each with the cause and what to do. The first one that matches applies."""
_RESPONSE = re.compile(r"status code: (\d{3})(?:[^<]*(?:<[^>]*>\s*)*?<Code>(\w{1,60})<)?")
_ENDPOINT = re.compile(r"https?://[^\s/]+\S*\Z", re.IGNORECASE)


def describe_failure(error: Exception) -> tuple[str, str]:
    """Return the cause of a failed request, with the status and the code of the response, and what to do."""
    text = str(error)
    cause, hint = next(
        ((cause, hint) for pattern, cause, hint in _CAUSES if re.search(pattern, text)),
        ("it does not respond, or refuses the request", _CHECK_ALL),
    )
    if response := _RESPONSE.search(text):
        cause += f" ({' '.join(filter(None, response.groups()))})"
    return cause, hint


def find_invalid_variable(environment: Mapping[str, str]) -> tuple[str, str] | None:
    """Return the name of a variable of S3 that would crash obstore's first request, and what to do."""
    for name in ("AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"):
        if name in environment and not _ENDPOINT.match(environment[name]):
            return name, "write a URL, such as https://s3.example.org"
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN", "AWS_REGION"):
        if not environment.get(name, "").isprintable():
            return name, "remove the line break or control character from it"
    return None
