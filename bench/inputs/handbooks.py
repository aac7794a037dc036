"""Builds five handbooks with people's questions about them, for `bench.passages`.

For each source, the selection has the keys of its `documents`, and its `questions`. A question has:

- `id`: its ID in the source, or `urs`: the number of a message on another subject;
- `after`: the ID of a question on another topic, whose chat precedes it;
- `supporting`: the keys of the documents that answer it;
- `evidence`: the key, start and end of each needed sentence. People marked the answers of TechQA and doc2dial. For the
  other sources, a rule chose the sentences.
"""

import re
from pathlib import Path

from bench.inputs import knowledge_bases, urs
from bench.inputs.files import Entry, read_selection
from bench.inputs.knowledge_bases import KnowledgeBase

RECENT_TURNS = 4
_LINK_TARGET = re.compile(r"(?<=\])\([^)\s]*\)")


def build_handbooks(samples: Path, aws: Path, mtrag: Path, doc2dial: Path, strangers: Path) -> list[Entry]:
    bases = {
        "wix": knowledge_bases.read_wix(samples),
        "techqa": knowledge_bases.read_techqa(samples),
        "aws": knowledge_bases.read_aws(aws),
        "mtrag": knowledge_bases.read_mtrag(mtrag),
        "doc2dial": knowledge_bases.read_doc2dial(doc2dial),
    }
    other_messages = urs.read_questions(strangers)
    return [
        {
            "source": source,
            "documents": [{"key": key, **bases[source].pages[key]._asdict()} for key in selected["documents"]],
            "questions": [_build_question(each, bases[source], other_messages) for each in selected["questions"]],
        }
        for source, selected in read_selection("handbooks").items()
    ]


def flatten(text: str) -> str:
    """Return the text in which evidence is counted: without the addresses of links, and with single spaces."""
    return " ".join(_LINK_TARGET.sub("", text).split())


def _build_question(selected: Entry, base: KnowledgeBase, other_messages: list[str]) -> Entry:
    if "urs" in selected:
        question = other_messages[selected["urs"]]
        turns: list[str] = []
    else:
        turns, question, _ = base.exchanges[selected["id"]]

    if "after" in selected:
        earlier = base.exchanges[selected["after"]]
        turns = [*earlier.turns, earlier.question, earlier.reply]

    evidence = [flatten(base.pages[key].text)[start:end] for key, start, end in selected.get("evidence", ())]
    return {
        "type": selected["type"],
        "question": question,
        "turns": turns[-RECENT_TURNS:],
        "evidence": evidence,
        "supporting": selected.get("supporting", []),
    }
