"""The child process that converts files, one after another, until its input is closed."""

import os
import resource
import signal
import sys
from contextlib import suppress
from dataclasses import replace

import orjson
from pydantic import TypeAdapter

from memql.errors import Problem
from server.importers.documents.converters.markup import Conversion
from server.importers.documents.document import RECOGNIZED, ConversionRequest, ConversionResult, Document
from server.importers.documents.links import add_links
from server.importers.documents.sections import MAX_HEADING_CHARACTERS, split_sections
from server.importers.lines import Notice, RefusedInputError, create_limit_problem


def main() -> None:
    requests, results = TypeAdapter(ConversionRequest), os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # What a library prints must not get among the results.
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    # The default action ends the process even within a library in C, and even if the parent is gone.
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    sys.setrecursionlimit(5_000)  # Old web pages nest hundreds of tags that they never close.
    while line := sys.stdin.buffer.readline():
        request = requests.validate_json(line)
        signal.setitimer(signal.ITIMER_REAL, request.limits.reader_seconds)
        with suppress(ValueError, OSError):  # macOS may refuse it, and a lower hard limit stays.
            _, hard_limit = resource.getrlimit(resource.RLIMIT_DATA)
            resource.setrlimit(resource.RLIMIT_DATA, (request.limits.reader_memory_bytes, hard_limit))
        result = _answer(request, sys.stdin.buffer.read(request.size))
        signal.setitimer(signal.ITIMER_REAL, 0)
        results.writelines([result, b"\n"])
        results.flush()


def _answer(request: ConversionRequest, data: bytes) -> bytes:
    limits = request.limits
    maximum, setting = limits.document_bytes, "imports.document_bytes"
    if request.is_upload and limits.upload_bytes < maximum:
        maximum, setting = limits.upload_bytes, "imports.upload_bytes"
    try:
        if len(result := orjson.dumps(_convert(request, data))) <= maximum:
            return result
        problem = create_limit_problem(f"its text has more than {maximum:,} bytes", setting, "split it")
    except RefusedInputError as error:
        problem = error.problems[0]
    except MemoryError:
        message = f"reading it takes more than {limits.reader_memory_bytes:,} bytes of memory"
        problem = create_limit_problem(message, "imports.reader_memory_bytes", "split it")
    except ImportError as error:
        hint = "install the extra `documents` or `ocr` again, or raise `imports.reader_memory_bytes`"
        problem = Problem("PACKAGE_MISSING", f"the library `{error.name}` could not be loaded", "", hint)
    except Exception as error:  # The libraries raise nearly any type for a damaged file.
        message = f"the file is damaged, or its format is not {request.format.upper()} ({type(error).__name__})"
        problem = Problem("DAMAGED_FILE", message, "", "open it in its program, and save it again")
    return orjson.dumps(problem)


def _convert(request: ConversionRequest, data: bytes) -> ConversionResult:
    """Import only the library that is needed: together they take a second."""
    match request.format:
        case "mail":
            from server.importers.documents.converters.mail import parse_mail

            return parse_mail(data, request.encoding)
        case "pdf":
            from server.importers.documents.converters.pdf import convert_pdf

            return _to_document(convert_pdf(data, request), request)
        case "docx":
            from server.importers.documents.converters.docx import convert_docx

            return _to_document(convert_docx(data), request)
        case "xlsx":
            from server.importers.documents.converters.xlsx import convert_xlsx

            return _to_document(convert_xlsx(data), request)
        case "pptx":
            from server.importers.documents.converters.pptx import convert_pptx

            return _to_document(convert_pptx(data), request)
        case "odt":
            from server.importers.documents.converters.odt import convert_odt

            return _to_document(convert_odt(data), request)
        case "rst":
            from server.importers.documents.converters.rst import convert_rst

            return _to_document(convert_rst(data, request.encoding), request)
        case "image":
            from server.importers.documents.converters.pictures import convert_picture

            return _to_document(convert_picture(data, request), request)
        case _:
            from server.importers.documents.converters.web_pages import convert_web_page

            return _to_document(convert_web_page(data, request.encoding), request)


def _to_document(conversion: Conversion, request: ConversionRequest) -> Document | Problem:
    if conversion.markdown.count("\n") > (maximum := request.limits.note_lines):
        return create_limit_problem(f"its text has more than {maximum:,} lines", "imports.note_lines", "split it")
    title = " ".join(conversion.title.split())[:MAX_HEADING_CHARACTERS]
    sections = [
        replace(each, headings=(*each.headings, RECOGNIZED)) if each.page in conversion.recognized_pages else each
        for each in add_links(split_sections(conversion.markdown), conversion.marked_markdown)
    ]
    return Document(title, sections, notices=list(map(Notice, conversion.notices)), omissions=conversion.omissions)
