"""Decide which document a link means, by its key, its source or its title, and which heading a fragment means."""

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto

from engine.model.documents import TextLink
from engine.text.analyzer import compose

_SCHEME = re.compile(r"(?i)(?:[a-z][a-z\d+.-]*:)?//(?:www\.)?")
_ENCODED = re.compile(r"(?:%[0-9a-fA-F]{2})+")
_PAGE_SUFFIXES = (".md", ".markdown", ".mdx", ".html", ".htm", ".txt", ".rst")
_FOLDER_PAGES = ("readme", "index", "_index")
_HEADING_LINK = re.compile(r"\]\([^()]*\)")
_OTHER_SCHEME = re.compile(r"(?i)[a-z][a-z\d+.-]*:\S")
"""The start of an address that is no path, such as "mailto:"."""
_NOTION_ID = re.compile(r"(?:\A|[ /-])([0-9a-f]{32})\Z")
_CONFLUENCE_FILE_ID = re.compile(r"(?:\A|[_/])(\d{5,})\.html\Z")
_CONFLUENCE_URL_ID = re.compile(r"(?:/pages/|[?&]pageId=)(\d{5,})(?!\w)")


class Match(IntEnum):
    """How a link fits a document, the best first."""

    PATH, PAGE, FOLDER = auto(), auto(), auto()
    PAGE_ID, SITE_PATH, ROOT_PATH = auto(), auto(), auto()
    PATH_END, FILE_NAME, TITLE = auto(), auto(), auto()


@dataclass(frozen=True, slots=True)
class Address:
    """A path or a URL without case and percent-encoding. `host` is empty for a path."""

    host: str
    path: str
    query: str = ""

    @classmethod
    def parse(cls, text: str) -> Address:
        """Return the address in the key or the source of a document."""
        if (scheme := _SCHEME.match(text)) is None:
            return cls("", _normalize(text))
        location, _, query = text[scheme.end() :].partition("#")[0].partition("?")
        host, _, path = location.partition("/")
        return cls(host.lower(), _normalize(_decode(path)), query)

    def join(self, target: str) -> Address:
        """Return where a link without its fragment leads from this address."""
        if _SCHEME.match(target):
            return Address.parse(target)
        path, _, query = target.partition("?")
        return Address(self.host, _normalize(posixpath.join(posixpath.dirname(self.path), _decode(path))), query)

    @property
    def page(self) -> str:
        """The path without the suffix of a page, which a site leaves out or changes."""
        return self.path.rpartition(".")[0] if self.path.endswith(_PAGE_SUFFIXES) else self.path.rstrip("/")

    @property
    def folder(self) -> str:
        """The same, but for a README or an index the folder that it stands for."""
        folder, name = posixpath.split(self.page)
        return folder if name in _FOLDER_PAGES else self.page

    @property
    def page_id(self) -> str:
        """The ID that Notion or Confluence has in both the URL of a page and the name of its exported file, if any."""
        is_notion = not self.host or "notion." in self.host
        notion = _NOTION_ID.search(self.page) if is_notion else None
        if self.host:
            match = notion or _CONFLUENCE_URL_ID.search(f"/{self.path}?{self.query}")
        else:
            match = notion or _CONFLUENCE_FILE_ID.search(self.path)
        return match[1] if match else ""

    @property
    def keys(self) -> set[str]:
        """Short forms, one of which each other address of the same page has too."""
        return {fold_anchor(posixpath.basename(self.folder)), *filter(None, [self.page_id])}


@dataclass(frozen=True, slots=True)
class DocumentNames:
    """What a link may call a document by."""

    addresses: Sequence[Address]
    title: str
    collection: str | None

    @property
    def keys(self) -> set[str]:
        """Short forms, one of which each link to the document has too."""
        return {fold_anchor(self.title), *(key for address in self.addresses for key in address.keys)}


@dataclass(frozen=True, slots=True)
class Destination:
    """Where a link leads. `name` is its target without the fragment, and empty within its own document.
    `site_addresses` are where it leads on a built site, which makes a folder of each page."""

    name: str
    fragment: str
    addresses: Sequence[Address]
    is_wiki: bool
    collection: str | None
    site_addresses: Sequence[Address] = ()

    @classmethod
    def create(cls, link: TextLink, source: DocumentNames) -> Destination:
        name, _, fragment = link.target.partition("#")
        name, fragment = name.strip(), _decode(fragment.rpartition("#")[2])
        escaped = name.replace("?", "%3F") if link.is_wiki else name
        addresses = [each.join(escaped) for each in source.addresses if name]

        is_for_site = name.startswith("../") and not link.is_wiki and not name.lower().endswith(_PAGE_SUFFIXES)
        folders = (Address(each.host, f"{each.folder}/") for each in source.addresses if is_for_site)
        return cls(name, fragment, addresses, link.is_wiki, source.collection, [each.join(name) for each in folders])

    @property
    def is_local(self) -> bool:
        """Whether it is a path or the name of a page, and no URL."""
        return not (_SCHEME.match(self.name) or (_OTHER_SCHEME.match(self.name) and not self.is_wiki))

    @property
    def keys(self) -> set[str]:
        names = {key for address in (*self.addresses, *self.site_addresses) for key in address.keys}
        return names | {fold_anchor(_decode(self.name))} if names else names

    def match(self, document: DocumentNames) -> Match | None:
        """Return how well the link fits a document; None if it doesn't."""
        is_url = _SCHEME.match(self.name) is not None
        if not is_url and self.collection and document.collection not in (None, self.collection):
            return None  # The paths of two folders have nothing to do with each other.
        matches = [it for address in document.addresses for it in self._match_address(address, document, is_url)]
        is_name = self.is_wiki or not (is_url or "/" in self.name or self.name.lower().endswith(_PAGE_SUFFIXES))
        if is_name and self.addresses and _fold_title(_decode(self.name)) == _fold_title(document.title):
            matches.append(Match.TITLE)
        return min(matches, default=None)

    def _match_address(self, address: Address, document: DocumentNames, is_url: bool) -> Iterator[Match]:
        for own in (it for it in self.addresses if it.host == address.host and address.query in ("", it.query)):
            if own.path == address.path:
                yield Match.PATH
            elif own.page == address.page:
                yield Match.PAGE
            elif own.folder == address.folder:
                yield Match.FOLDER
        page_id = "" if address.host else address.page_id
        if page_id and any(own.page_id == page_id for own in self.addresses):
            yield Match.PAGE_ID
        if any((own.host, own.folder) == (address.host, address.folder) for own in self.site_addresses):
            yield Match.SITE_PATH

        written = Address("", _normalize(_decode(self.name.partition("?")[0]))).folder
        if is_url or not (written and address.folder):
            return
        # A wiki finds a page in any folder, and the root of a site is rarely that of the imported files.
        is_rooted, own_path, other_path = self.name.startswith("/"), f"/{written}", f"/{address.folder}"
        # Obsidian does so for Markdown links too, unless they say that they are relative.
        is_relative = self.name.startswith(("./", "../"))
        if (self.is_wiki or not (is_relative or address.host)) and other_path.endswith(own_path):
            yield Match.ROOT_PATH if other_path == own_path else Match.PATH_END
        elif self.is_wiki and other_path.replace("-", " ").endswith(own_path):
            yield Match.FILE_NAME  # GitHub's wiki has hyphens for spaces.
        # A file that was put alone has only its name as its source.
        is_alone = document.collection is None and "/" not in address.path
        if (is_rooted or is_alone) and not address.host and own_path.endswith(other_path):
            yield Match.FILE_NAME


def fold_anchor(text: str) -> str:
    """Return the letters and digits of a heading or a fragment. Each site makes its anchors of these in its own way."""
    return "".join(filter(str.isalnum, compose(_HEADING_LINK.sub("", text)).casefold()))


def _decode(text: str) -> str:
    return _ENCODED.sub(lambda run: bytes.fromhex(run[0].replace("%", "")).decode(errors="replace"), text)


def _normalize(path: str) -> str:
    normalized = posixpath.normpath(" ".join(compose(path).replace("\\", "/").casefold().split())).lstrip("/")
    return "" if normalized == "." else normalized + "/" * (path.endswith("/") and bool(normalized))


def _fold_title(title: str) -> str:
    return " ".join(re.sub("[-_]", " ", compose(title).casefold()).split())
