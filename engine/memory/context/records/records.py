"""Add the lines of typed nodes to a draft: those that the request is about, and those that its best matches name.

Records, not the user's words: 5 of 13 of the type Film with the words “Star Wars”
[S1] Film “Star Wars: The Last Jedi”: year 2017
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from engine.database.read.node_names import NameTable
from engine.database.search.weights import SOURCE_SCORES
from engine.memory.context.always_omissions import AlwaysKind, AlwaysOmission
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft
from engine.memory.context.omissions import find_omission
from engine.memory.context.packer import LEFTOVER, Offer
from engine.memory.context.records.always import find_always_shown
from engine.memory.context.records.listing import Listing, format_heading
from engine.memory.context.records.lookup import Lookup, RecordList
from engine.memory.context.records.mentioned import Mention, MentionFinder
from engine.memory.context.records.node_lines import NodeWriter, find_stems
from engine.memory.context.records.requested import find_requested
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection
from engine.memory.context.state_lines import StateLine
from engine.memory.context.tokens import measure_size
from engine.memory.reads.named_nodes import NodeFinder
from engine.model.state import ItemState
from memql.catalog.prompt_rules import NodeDisplay

_MAX_SINGLE_LINES = 4


class Records:
    """Without a `table`, no node is found by its name."""

    def __init__(self, corpus: Corpus, table: NameTable | None, request: Request, draft: Draft) -> None:
        self._corpus = corpus
        self._view = corpus.view
        self._request = request
        self._draft = draft
        self._finder = None if table is None else NodeFinder(corpus.view, table)
        self._named_roots: set[int] = set()
        self._described_roots: set[int] = set()
        self._single_count = 0
        self._single_lines: dict[int, tuple[NodeDisplay, StateLine]] = {}
        """The lines of the single nodes that the request is about, outside of listings, by their roots."""
        self.single_roots: set[int] = set()
        """The nodes that were to get a single line, whether or not it has fitted."""
        self.surplus_roots: set[int] = set()
        """Those that have met the limit of single lines."""
        self._writer = NodeWriter(corpus, find_stems(request.excerpt), self._named_roots)

        lookup = Lookup(corpus, request)
        self._requested = [] if request.is_overview else find_requested(lookup, self._finder, self._writer)
        named = self._view.items(records.versions[0] for records in self._requested if records.is_named)
        self._named_roots.update(node.root for node in named)

        always, others = find_always_shown(lookup, self._requested) if request.wants_always else ([], self._requested)
        self.lists = [*always, *others]
        self._always = self._create_listing(always)
        self.has_always = bool(always)
        self._pending = [self._create_listing([records]) if records.own else records for records in others]

    def list_always_omissions(self) -> Iterator[AlwaysOmission]:
        """Yield the types of which some nodes haven't fitted. Those beyond the latest aren't wanted."""
        for records, shown_count in self._always.count_lines():
            count = len(records.versions)
            if shown_count < count:
                yield AlwaysOmission(AlwaysKind.NODES, records.display.title, None, count - shown_count, count)

    def add_always(self) -> None:
        """Add the nodes of every context. A later call adds more, and lengthens their lines."""
        self._fill(self._always)

    def offer_requested(self) -> Iterator[Offer]:
        if self._requested:
            yield Offer(SOURCE_SCORES["records"], self._add_requested, is_elastic=True)
        yield Offer(LEFTOVER, self._complete)

    def _complete(self) -> None:
        self.add_always()
        self._add_requested()

    def _add_requested(self) -> None:
        """Add those that fit. A later call goes on with the others."""
        pending: list[RecordList | Listing] = []
        for part in self._pending:
            if isinstance(part, Listing):
                self._fill(part)
            if isinstance(part, Listing) or not self._add_records(part):
                pending.append(part)
        self._pending = pending

        # A long text must not take the room of another node.
        if self._always.is_complete and not any(map(self._needs_room, pending)):
            self._lengthen_texts()

    def _needs_room(self, part: RecordList | Listing) -> bool:
        if isinstance(part, Listing):
            return not part.is_complete
        if not part.is_named:
            return True
        (node,) = self._view.items(part.versions[:1])
        return node.root not in self._described_roots and node.root not in self.surplus_roots

    def _lengthen_texts(self) -> None:
        """Give each single node that the request is about the longest form that fits."""
        for root, (display, line) in self._single_lines.items():
            room = self._draft.limit - self._draft.size + measure_size(line.text)
            forms = self._writer.write_long(line.items[0], display, line)
            # The size of the whole text is rounded, so one byte stays free.
            if longer := next((form for form in forms if measure_size(form.text) < room), None):
                self._draft.replace_state([line], [longer])
                self._single_lines[root] = display, longer

        for part in (self._always, *self._pending):
            if isinstance(part, Listing):
                part.lengthen_texts()

    def _create_listing(self, lists: Sequence[RecordList]) -> Listing:
        lists = [replace(each, is_counted=False) if self._may_lack_nodes(each.display) else each for each in lists]
        return Listing(self._view, self._writer, self._draft, lists)

    def _fill(self, listing: Listing) -> None:
        listing.fill()
        self._described_roots.update(node.root for node in listing.shown)

    def offer_mentioned(self, candidates: Sequence[Candidate], selection: Selection) -> Iterator[Offer]:
        """Offer the sentences whose nodes bear on the request, each with its node."""
        if not self._finder:
            return

        finder = MentionFinder(self._corpus, self._request, self._finder, self._writer, candidates)
        mentions = finder.find({records.display.label for records in self._requested})
        mentions = [mention for mention in mentions if self._is_wanted_beside_lists(mention.node.label)]
        for mention in mentions:
            yield Offer(SOURCE_SCORES["mention"], partial(self._add_mention, mention, mentions, selection))

    def _add_mention(self, mention: Mention, all_mentions: Sequence[Mention], selection: Selection) -> None:
        self._named_roots.update(each.node.root for each in all_mentions)
        sentence, node, _ = mention
        if find_omission(self._corpus, self._request, sentence) or not self._admit(node.root):
            return
        if selection.add_sentence(sentence):
            display = self._view.prompt_rules.displays[node.label]
            self._add_node(self._view.items([node.dense])[0], display, sentence.message.item.root)

    def _is_wanted_beside_lists(self, label: str) -> bool:
        """A model would take another node for a further member of a list, so its type has to be asked for."""
        listed = [records.display for records in self._requested if not records.is_named]
        if not listed:
            return True
        is_answered = any(records.display.label == label for records in self._requested)
        return not is_answered and self._writer.asks_beyond(self._view.prompt_rules.displays[label], listed)

    def _add_records(self, records: RecordList) -> bool:
        """Add as many nodes of a list as fit, and rather all briefly than some at length."""
        nodes = self._view.items(records.listed)
        if records.is_named:
            return self._add_node(nodes[0], records.display)

        if self._may_lack_nodes(records.display):
            records = replace(records, is_counted=False)
        forms = list(zip(*(self._writer.write_member(node, records.display) for node in nodes), strict=True))
        if len(nodes) == 1:
            forms[:0] = [(line,) for line in self._writer.write(nodes[0], records.display)[0]]
        for count in range(len(nodes), 0, -1):
            heading = format_heading(records, count)
            for lines in forms:
                headed_lines = [replace(line, heading=heading) for line in lines[:count]]
                if self._draft.add_state(headed_lines, self._draft.limit):
                    self._described_roots.update(node.root for node in nodes[:count])
                    if len(nodes) == 1:
                        self._single_lines[nodes[0].root] = records.display, headed_lines[0]
                    return True
        return False

    def _add_node(self, node: ItemState, display: NodeDisplay, origin: int = 0, *, follows: bool = True) -> bool:
        """Add the longest form of a node's line that fits, and then those of the neighbours that lead to the answer."""
        if not self._admit(node.root):
            return False
        lines, further = self._writer.write(node, display)
        lines = lines or self._writer.write_member(node, display)  # Its name alone says that it exists.
        forms = (replace(line, origin=origin) for line in lines)
        added_line = next((form for form in forms if self._draft.add_state([form], self._draft.limit)), None)
        if added_line is None:
            return False

        if not origin:
            self._single_lines[node.root] = display, added_line
        self._described_roots.add(node.root)
        self._single_count += 1
        for neighbour in further if follows else ():
            self._add_node(neighbour.item, neighbour.display, node.root, follows=False)
        return True

    def _may_lack_nodes(self, display: NodeDisplay) -> bool:
        """Return whether the principal may have more nodes than this view: unscreened ones, or in other partitions."""
        principal = self._view.scope.principal
        reads_others = principal.admin or principal.reach.has_node(display.label, [display.label])
        return self._view.has_unscreened or bool(self._view.catalog.partitions and display.is_private and reads_others)

    def _admit(self, root: int) -> bool:
        """Return whether a node may get a single line."""
        is_within_limit = self._single_count < _MAX_SINGLE_LINES
        (self.single_roots if is_within_limit else self.surplus_roots).add(root)
        return is_within_limit and root not in self._described_roots
