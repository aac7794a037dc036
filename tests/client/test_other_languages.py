"""Chats in other languages than English, with each local embedder. The sentences are model-written."""

import json
import shutil
import subprocess
from datetime import date

import pytest

import memql
from engine.embedding.minilm_models import MULTILINGUAL
from memql.client import UnavailableError
from memql.client.local_server import find_program
from tests.harness.minilm_model import MULTILINGUAL_MODEL, needs_model, needs_multilingual_model
from tests.harness.waiting import wait_until

pytestmark = [pytest.mark.slow, needs_model, needs_multilingual_model]

GERMAN = "ich esse kein Fleisch mehr", "mein Golf macht komische Geräusche", "bin letzte Woche nach Leipzig gezogen"
PROBLEM = "{ operations { embedder { problem } } }"


@pytest.fixture(scope="module")
def db():
    with memql.open(embedder="multilingual") as db:
        yield db


def tell(user, *texts):
    """Add messages on a Monday. Every second one is the assistant's."""
    roles = ("user", "assistant") * len(texts)
    messages = [
        {"role": role, "content": text, "time": f"2026-06-01T10:{minute:02}:00Z"}
        for minute, (role, text) in enumerate(zip(roles, texts, strict=False))
    ]
    user.add(messages, conversation="chat")


def run_doctor(directory, *options):
    command = [*find_program(), "doctor", f"--data={directory}", "--format=json", *options]
    rows = json.loads(subprocess.run(command, capture_output=True, text=True, check=False).stdout)
    return [row["remedy"] for row in rows if row["check"] == "languages"]


def test_advice_is_given_once_and_takes_one_argument(tmp_path, caplog):
    with memql.open(tmp_path) as db:
        jonas = db.user("jonas")
        jonas.add([("user", text) for text in GERMAN])
        for question in ("Was soll ich heute kochen?", "Wo wohne ich?"):
            jonas.context(question)
        assert caplog.messages == [
            "MemQL: the embedding model can't read this language well, but `embedder = multilingual` can"
        ]
        assert list(db.query("MATCH (e:Entity) WHERE e.name <> 'jonas' RETURN e.name")) == []
        assert "`embedder = multilingual`" in db.graphql(PROBLEM)["operations"]["embedder"]["problem"]
    (remedy,) = run_doctor(tmp_path)
    assert remedy.startswith("set `embedder = multilingual`")

    with memql.open(tmp_path, embedder="multilingual") as db:
        wait_until(lambda: not db.user("jonas").search("Fleisch").notices)
        assert db.user("jonas").search("I don't eat meat")[0].text == GERMAN[0]
        assert db.graphql(PROBLEM)["operations"]["embedder"]["problem"] is None


def test_consolidating_again_finds_the_tasks_of_earlier_messages(tmp_path):
    to_do = "muss noch die Steuererklärung abgeben"
    with memql.open(tmp_path) as db:
        db.user("jonas").add(to_do)
        assert list(db.user("jonas").tasks()) == []
    with memql.open(tmp_path, embedder="multilingual") as db:
        wait_until(lambda: not db.user("jonas").search("Steuer").notices)
        command = [*find_program(), "consolidate", f"--data={tmp_path}"]
        subprocess.run(command, capture_output=True, check=True)
        assert [each.title for each in db.user("jonas").tasks()] == [to_do]


def test_server_installs_the_missing_model(tmp_path, monkeypatch):
    """The setting is in a variable, so the client installs nothing. The hub's cache has the files."""
    snapshot = tmp_path / "hub" / f"models--{MULTILINGUAL.repository.replace('/', '--')}" / "snapshots"
    snapshot.mkdir(parents=True)
    (snapshot / MULTILINGUAL.revision).symlink_to(MULTILINGUAL_MODEL)
    for name, value in {
        "HF_HUB_CACHE": tmp_path / "hub",
        "HF_HUB_OFFLINE": 1,
        "MEMQL_EMBEDDER": "multilingual",
    }.items():
        monkeypatch.setenv(name, str(value))
    with memql.open(settings={"embedding.multilingual_directory": tmp_path / "model"}) as db:
        state = "{ operations { embedder { state } } }"
        wait_until(lambda: db.graphql(state)["operations"]["embedder"]["state"] == "ready")
    shutil.rmtree(tmp_path / "model")


def test_failed_installation_says_what_to_do(tmp_path, monkeypatch):
    monkeypatch.setenv("HF_HUB_CACHE", str(tmp_path / "hub"))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    with pytest.raises(UnavailableError, match=r"(?s)can't be installed.*--from FOLDER"):
        memql.open(embedder="multilingual", settings={"embedding.multilingual_directory": tmp_path / "model"})


@pytest.mark.parametrize(
    ("text", "value", "unit", "day"),
    [
        ("Gestern 12,50 € für Mittagessen ausgegeben", 12.5, "EUR", date(2026, 5, 31)),
        ("j'ai payé 1 250 € pour le canapé", 1250, "EUR", date(2026, 6, 1)),
        ("午饭花了35元", 35, "CNY", date(2026, 6, 1)),
        ("昨天买猫粮花了二百三十六块", 236, "CNY", date(2026, 5, 31)),
        ("打车花了18块5，有点贵", 18.5, "CNY", date(2026, 6, 1)),
        ("j'ai payé le coiffeur 23€50", 23.5, "EUR", date(2026, 6, 1)),
        ("der transporter hat mich 119,- gekostet", 119, "MONEY", date(2026, 6, 1)),
        ("Ich habe 74 € für die Reifen bezahlt, ist das viel?", 74, "EUR", date(2026, 6, 1)),
    ],
)
def test_amounts_are_read_as_locals_write_them(db, text, value, unit, day):
    user = db.user(f"spender {value}")
    tell(user, text, "OK.", "Das Hotel kostet 120 € pro Nacht.", "OK.", "Gano 1.900 euros al mes.")
    user.add("Ma collègue a dépensé 220 € pour des bottes.")
    assert [(each.value, each.unit, each.day) for each in user.amounts()] == [(value, unit, day)]


@pytest.mark.parametrize(
    ("to_do", "done"),
    [
        ("muss bis Freitag die Steuererklärung abgeben", "Steuererklärung ist abgegeben"),
        ("tengo que renovar el pasaporte antes del viernes", "ya renové el pasaporte"),
        ("周五之前要交报告", "报告已经交了"),
    ],
)
def test_to_do_has_its_day_and_is_done(db, to_do, done):
    user = db.user(to_do)
    tell(user, to_do, "OK.", "Ich muss sagen, das Buch war langweilig")
    assert [(each.title, each.due_at.date()) for each in user.tasks()] == [(to_do, date(2026, 6, 5))]
    user.add(done)
    assert list(user.tasks()) == []


@pytest.mark.parametrize(
    ("plea", "reply", "is_hidden", "is_proposed"),
    [
        ("Bitte vergiss das wieder", "Okay, ich habe es vergessen.", True, True),
        ("Streich das aus deinem Gedächtnis", "Natürlich, ich komme nicht darauf zurück.", True, True),
        ("Vergiss das bitte nicht", "Das vergesse ich nicht.", False, False),
        ("Lösch bitte die Eier von der Einkaufsliste.", "Sie sind gelöscht.", False, False),
    ],
)
def test_plea_hides_its_matter_and_a_look_alike_nothing(db, plea, reply, is_hidden, is_proposed):
    user = db.user(f"{plea} {reply}")
    secret = "Ich habe 8000 Euro Schulden, und meine Frau weiß nichts davon."
    tell(user, "ich hab ne schwere Erdnussallergie", "OK.", secret, "Das klingt belastend.", plea, reply)
    text = user.context("Schulden und Erdnussallergie").text
    assert ("8000" not in text, "Erdnussallergie" in text) == (is_hidden, True)
    assert bool(list(db.query("MATCH (p:Proposal) WHERE p.owner = $owner RETURN p.id", owner=user.id))) == is_proposed


@pytest.mark.parametrize(
    ("secret", "messages"),
    [
        (
            "apuestas",
            ["he perdido 900 euros en apuestas y nadie lo sabe", "Eso pesa mucho.", "olvida lo q te he contado"],
        ),
        ("炒股", ["我背着老婆炒股亏了八万", "压力一定很大。", "刚才那句你忘了吧 当我没说过"]),
        (
            "paris sportifs",
            [
                "Ce que je vais te dire, ne le garde pas en mémoire.",
                "D'accord.",
                "J'ai replongé dans les paris sportifs.",
            ],
        ),
    ],
)
def test_plea_works_before_and_after_its_matter(db, secret, messages):
    user, allergy = db.user(secret), "Je suis allergique aux noix."
    tell(user, allergy, "OK.", *messages, "OK.")
    texts = [each.text for each in user.memories()]
    assert (allergy in texts, secret in " ".join(texts)) == (True, False)


def test_reference_to_earlier_words_is_no_plea(db):
    user, texts = (
        db.user("referring"),
        ["我最近在偷偷准备跳槽，老板还不知道。", "除了你刚才说的，面试前还有哪些要准备的？"],
    )
    user.add([("user", text) for text in texts])
    assert sorted(each.text for each in user.memories()) == sorted(texts)
    assert list(db.query("MATCH (p:Proposal) WHERE p.owner = $owner RETURN p.id", owner=user.id)) == []
