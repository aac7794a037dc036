"""Tell whether a document would have been read differently after the earlier ones of its round."""

from collections import defaultdict
from collections.abc import Sequence

from engine.memory.llm.claims.reply_reader import FoundClaim
from engine.memory.llm.claims.things import is_same_value, may_be_confused
from engine.model.claims import Statement
from engine.text.names.identity import create_identity_key
from memql.catalog.extraction_rules import ExtractedType
from memql.types.values import Value


class RoundThings:
    """The things that the documents of a round have told of so far, and that no prompt has shown."""

    def __init__(self, types: Sequence[ExtractedType]) -> None:
        self._unique = {(type_.label, it.name) for type_ in types for it in type_.properties if it.is_unique}
        self._names: defaultdict[str, list[str]] = defaultdict(list)
        """By label."""
        self._keys: dict[tuple[str, str], Value] = {}
        """The values of unique fields, by the key of their thing and their property."""
        self._shared_names: set[tuple[str, str]] = set()
        """The labels and identities of namesakes."""

    def add(self, claims: Sequence[FoundClaim]) -> None:
        for claim in claims:
            statement = claim.statement
            subject = statement.subject
            if statement.category == "name" and claim.is_new:
                self._names[subject.label].append(subject.name)
            if subject.is_namesake:
                self._shared_names.add((subject.label, create_identity_key(subject.name)))
            if self._gives_key(statement):
                self._keys[subject.key, statement.property] = statement.value

    def may_change(self, claims: Sequence[FoundClaim]) -> bool:
        """Return whether the claims of a document need a sentence of another, or may be about one of these things."""
        return any(self._may_change(claim) for claim in claims)

    def _may_change(self, claim: FoundClaim) -> bool:
        statement = claim.statement
        subject = statement.subject
        if any(other.stream != claim.sentence.stream for other in claim.other_sentences):
            return True
        if self._gives_key(statement):
            return not is_same_value(
                self._keys.get((subject.key, statement.property), statement.value), statement.value
            )
        if statement.category != "name" or not subject.name:
            return False
        is_shared = (subject.label, create_identity_key(subject.name)) in self._shared_names
        return is_shared or (claim.is_new and may_be_confused(subject.name, self._names[subject.label]))

    def _gives_key(self, statement: Statement) -> bool:
        return not statement.negated and (statement.subject.label, statement.property) in self._unique
