"""To-dos and appointments follow from what their person says. The first day of each chat is Monday, 1 June 2026."""

import gc
import weakref

import pytest

from engine.memory.tracking.tasks.tracker import may_concern_tasks, track_tasks
from tests.harness.minilm_model import needs_model
from tests.harness.tracked_chats import WITHOUT_EMBEDDER, load_phrase_model, read_turns

pytestmark = needs_model


def track(script, model=None):
    model = model or load_phrase_model()
    return track_tasks(read_turns(script, model), model)


def describe(task):
    due = f" @ {task.due_at:%m-%d %H:%M}".removesuffix(" 23:59") if task.due_at else ""
    return task.title + due


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("need to descale the kettle", ["Descale the kettle"]),
        ("can you remind me to take the bins out on thurs?", ["Take the bins out @ 06-04"]),
        ("I should probably set aside time to sort the garage", ["Sort the garage"]),
        ("todo: stamps, call gran, fix the shelf by friday", ["Stamps", "Call gran", "Fix the shelf @ 06-05"]),
        (
            "I must renew the permit by the 18th and buy nails and glue",
            ["Renew the permit @ 06-18", "Buy nails and glue"],
        ),
        ("I need to book the band and the florist", ["Book the band", "Book the florist"]),
        ("I need to call the bank and the dentist tomorrow", ["Call the bank @ 06-02", "Call the dentist @ 06-02"]),
        ("I need to pay the rent, the gas bill and my tutor", ["Pay the rent", "Pay the gas bill", "Pay my tutor"]),
        ("I need to call the school about the trip and the fees", ["Call the school about the trip and the fees"]),
        ("the gate needs painting", ["The gate needs painting"]),
        ("the tap is dripping, I need to fix it", ["Fix it (the tap is dripping)"]),
        ("add polish the boots to my todo list", ["Polish the boots"]),
        ("todo - stamps, call gran", ["Stamps", "Call gran"]),
        ("jobs for the weekend: oil the hinges, new doormat", ["Oil the hinges", "New doormat"]),
        ("the hall light needs a new bulb", ["The hall light needs a new bulb"]),
        (
            "I've got Ola's ladder here. I need to give it back to her",
            ["Give it back to her (I've got Ola's ladder here)"],
        ),
        ("I need to send the entry form. it has to be in by the 9th", ["Send the entry form @ 06-09"]),
    ],
)
def test_to_dos_are_found(message, expected):
    assert [(describe(each), each.category) for each in track(message)] == [(each, "todo") for each in expected]


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("optician is on 7 july at 3pm", "Optician @ 07-07 15:00"),
        ("I have a job interview on the ninth at half ten", "Job interview @ 06-09 10:30"),
        ("booked a piano lesson. thurs 9.30", "Piano lesson @ 06-04 09:30"),
        ("signed up for the river swim on 14 march", "River swim @ 03-14"),
        ("she talked me into a pottery class on the 18th at 7pm", "Pottery class @ 06-18 19:00"),
    ],
)
def test_appointments_are_found(message, expected):
    assert [(describe(each), each.category) for each in track(message)] == [(expected, "appointment")]


@pytest.mark.parametrize(
    "message",
    [
        "I need to write an email, can you help",
        "I need to change the budget from $200 to $300",
        "I have to go now",
        "I have to say this is great",
        "I'll definitely try that",
        "Tom needs to call the bank",
        "do I need to renew my passport?",
        "if it rains I need to cover the bike",
        "I need to refactor the auth module and add tests",
        "I need to buy a yacht. Just kidding!",
        'Translate this: "I need to call the bank"',
        "i had to call the bank yesterday",
        "remind me what the capital of peru is",
        "I saw the optician on Friday at 3",
        "明天我得去银行",
        pytest.param("I need to buy milk, " * 5_000, id="100 kB", marks=pytest.mark.slow),
    ],
)
def test_other_messages_are_no_tasks(message):
    assert track(message) == []


@pytest.mark.parametrize(
    ("to_do", "later", "status", "doubts"),
    [
        ("call the bank", "rang the bank finally", "done", 0),
        ("call the bank", "done!", "done", 0),
        ("call the bank", "can you cross off the bank call", "done", 0),
        ("call the bank", "take the bank off my list, that's done", "done", 0),
        ("call the bank", "not calling the bank after all", "abandoned", 0),
        ("call the bank", "not calling the bank today", "open", 1),
        ("call the bank", "called the bank, no answer", "open", 1),
        ("call the bank", "the bank called me", "open", 1),
        ("call the bank", "havent called the bank yet", "open", 0),
        ("call the bank", 'my sister said "I called the bank"', "open", 0),
        ("cancel the gym membership", "gym membership cancelled", "done", 0),
        ("buy milk and eggs", "got milk and eggs", "done", 0),
        ("buy milk and eggs", "got the milk", "open", 1),
        ("buy dog food", "bought a dog bed", "open", 1),
        ("renew the car insurance", "home insurance sorted", "open", 1),
        ("pay for the ferry", "ferry is booked", "open", 1),
        ("sign the parental consent form", "PC form is signed and in the post", "done", 0),
        ("mail Ola a birthday card", "Ola's card is in the mail", "done", 0),
        ("return the library books", "dumped the library books in the box outside", "done", 0),
        ("paint the shed", "forget the shed", "abandoned", 0),
        ("fix the bike", "sold the bike", "open", 1),
        ("mow the lawn", "finally cut the grass", "open", 1),
        ("file my taxes", "nearly done with my taxes", "open", 0),
        ("write the report", "finished the first section of the report", "open", 1),
        ("call the bank", "tried calling the bank", "open", 0),
        ("call the bank", "I phoned the bank.", "done", 0),
        ("defrost the freezer", "got freezer bags", "open", 1),
        ("book the jabs", "vaccinations are booked", "open", 1),
    ],
)
def test_only_certain_words_end_a_task(to_do, later, status, doubts):
    (task,) = track(f"need to {to_do}\n{later}")
    assert (task.status, len(task.doubts)) == (status, doubts)


@pytest.mark.parametrize("message", ["I booked the chimney sweep today.", "nobody told me to bring a cake"])
def test_a_booking_or_a_denied_duty_is_no_task(message):
    assert track(message) == []


@pytest.mark.parametrize(
    "message",
    [
        "The tour was lovely and we got to feed the alpacas",
        "I meant to ask about your holiday",
        "I try to forget what I have to do for the course",
        "I really need to make some changes",
        "I need to buy a load of things",
        "Hmm, I'll have to read up on that",
        "Seems like I have to fix it myself",
        "My uncle asked me to get him one too",
        "I have a tent that I took camping on May 9th",
        "I recently got a new kettle on April 20th",
    ],
)
def test_a_chance_a_musing_or_a_past_day_is_no_task(message):
    assert track(message) == []


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("I got to renew my bus pass tomorrow", "Renew my bus pass @ 06-02"),
        ("I'll have to call the roofer tomorrow", "Call the roofer @ 06-02"),
        ("Yikes I guess I need to buy light bulbs and stuff like that", "Buy light bulbs"),
        ("The freezer is icing up. I've been so lazy. I need to defrost it", "Defrost it (The freezer is icing up)"),
        ("the bulb is dead, I need to change it", "Change it (the bulb is dead)"),
        ("The old films are the best and I need to buy a projector", "Buy a projector"),
        ("I'm a bit anxious about my upcoming driving test on June 19", "Driving test @ 06-19"),
        ("really looking forward to the choir audition on June 19 at 6pm", "Choir audition @ 06-19 18:00"),
        ("nah dentist is on 9 june at 3pm", "Dentist @ 06-09 15:00"),
        ("I have a viewing on 9 june at 3pm to see a flat", "Viewing to see a flat @ 06-09 15:00"),
        ("I have a meeting on friday at 2 with the bank", "Meeting with the bank @ 06-05 14:00"),
        ("the surgeon wants me in for a review on 9 june at 3pm", "Surgeon wants me in for a review @ 06-09 15:00"),
        ("the van has its inspection on 9 june at 3pm", "Van has its inspection @ 06-09 15:00"),
        ("I booked the ski course for 12 February", "Ski course @ 02-12"),
    ],
)
def test_a_title_stands_alone(message, expected):
    assert [describe(each) for each in track(message)] == [expected]


@pytest.mark.parametrize("model", [None, WITHOUT_EMBEDDER], ids=["with the reader", "by plain forms"])
@pytest.mark.parametrize(
    ("words", "title", "rule"),
    [
        ("feed the fish every day except Sunday", "Feed the fish", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR,SA"),
        ("walk the dog every day. Not on weekends.", "Walk the dog", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR"),
        ("take my pills at 8am and 8pm every day", "Take my pills", "FREQ=DAILY;BYHOUR=8,20;BYMINUTE=0"),
        ("take my pills every day after lunch", "Take my pills after lunch", "FREQ=DAILY"),
        ("check the monthly figures every Friday", "Check the monthly figures", "FREQ=WEEKLY;BYDAY=FR"),
        ("send the weekly report on Friday", "Send the weekly report", ""),
        ("fix the tap, it drips every night", "Fix the tap", ""),
        ("water the ferns every day unless it rains", "Water the ferns every day unless it rains", ""),
        ("take my pills twice a day", "Take my pills twice a day", ""),
    ],
)
def test_words_of_a_repetition_are_in_the_rule_or_in_the_title(words, title, rule, model):
    assert [(each.title, each.recurrence) for each in track(f"Remind me to {words}", model)] == [(title, rule)]


@pytest.mark.parametrize(
    "words",
    ["every day, Sundays off", "every day ignoring Sundays", "every hour at work", "every Friday for the duration"],
)
def test_unknown_words_beside_a_repetition_give_no_rule(words):
    tasks = track(f"Remind me to check the post {words}")
    assert [(each.title, each.recurrence, each.due_at) for each in tasks] == [(f"Check the post {words}", "", None)]


@pytest.mark.parametrize("chore", ["ask Tom about swimming on Mondays", "cancel the box that comes every week"])
def test_a_repetition_within_a_chore_leaves_its_own_day(chore):
    (task,) = track(f"Remind me on Friday to {chore}")
    assert (describe(task).lower(), task.recurrence) == (f"{chore.lower()} @ 06-05", "")


def test_a_sentence_may_have_an_appointment_and_a_to_do():
    tasks = track("I've got the optician on Thursday at 10 and I must renew my permit")
    assert [(describe(each), each.category) for each in tasks] == [
        ("Optician @ 06-04 10:00", "appointment"), ("Renew my permit", "todo"),
    ]  # fmt: skip


def test_each_object_of_a_verb_is_finished_by_itself():
    tasks = track("I need to book the band and the florist\n# 2026-06-02\nbooked the band")
    assert [(each.title, each.status) for each in tasks] == [("Book the band", "done"), ("Book the florist", "open")]


def test_the_reason_for_a_chore_is_no_second_one():
    assert len(track("hall light flickering, need to buy a new bulb")) == 1


def test_a_reminder_that_names_only_an_occasion_is_kept_beside_later_reports():
    tasks = track("remind me about the meeting on friday at 10\nneed to buy a ladder\n# 2026-06-02\nbought the ladder")
    assert [each.status for each in tasks] == ["open", "done"]


def test_only_the_best_doubt_is_kept_until_the_task_is_repeated():
    script = "need to call the bank\ncalled the bank, no answer\nwalked past the bank"
    assert [each.text for each in track(script)[0].doubts] == ["called the bank"]
    assert track(f"{script}\nstill need to call the bank")[0].doubts == ()


@pytest.mark.parametrize(
    "later", ["the optician cancelled. now 9 july at 11am", "they moved the optician from 7 july to 9 july at 11am"]
)
def test_an_appointment_gets_its_new_date(later):
    tasks = track(f"optician is on 7 july at 3pm\n# 2026-06-02\n{later}")
    assert [(describe(each), each.status) for each in tasks] == [("Optician @ 07-09 11:00", "open")]


MONTH = """
    todo: bike insurance, book the sweep, buy a ladder
    optician is on 7 july at 3pm
    A Noted.
    oh they moved it, 12th at 9.30
    # 2026-06-08
    what a lovely morning
    ladder bought and insurance sorted
    I still need to book the sweep by friday
    # 2026-06-15
    need to buy a ladder
"""


@pytest.mark.parametrize("model", [None, WITHOUT_EMBEDDER], ids=["with the reader", "by plain forms"])
def test_tasks_are_finished_moved_repeated_and_added_again(model):
    assert [(describe(each), each.status, len(each.sources)) for each in track(MONTH, model)] == [
        ("Bike insurance", "done", 2),
        ("Book the sweep @ 06-12", "open", 2),
        ("Buy a ladder", "done", 2),
        ("Optician @ 07-12 09:30", "open", 2),
        ("Buy a ladder", "open", 1),
    ]


def test_the_cited_messages_alone_give_the_same_tasks():
    model, turns = load_phrase_model(), read_turns(MONTH)
    tasks = track_tasks(turns, model)
    cited = {source.turn for task in tasks for source in (*task.sources, *task.doubts)}
    assert [each.text.text for each in turns if not may_concern_tasks(each, model)] == ["what a lovely morning"]
    assert track_tasks([each for each in turns if each in cited], model) == tasks


def test_an_answer_finishes_what_the_assistant_asked_about():
    tasks = track("need to buy a ladder and call gran\n# 2026-06-02\nA Did you call gran?\nyes, done")
    assert [(each.title, each.status) for each in tasks] == [("Buy a ladder", "open"), ("Call gran", "done")]


@pytest.mark.parametrize(
    ("reply", "status"),
    [("Good, the brake is fixed.", "done"), ("Once the brake is fixed, you can ride.", "open"), ("Nice.", "open")],
)
def test_the_reply_tells_what_a_remark_meant(reply, status):
    (task,) = track(f"need to fix the brake\n# 2026-06-02\nnew pads, and no more squeaking\nA {reply}")
    assert task.status == status


@pytest.mark.slow
def test_the_cache_keeps_no_turn_alive():
    turns = read_turns("need to buy a ladder")
    track_tasks(turns, load_phrase_model())
    reference = weakref.ref(turns.pop())
    gc.collect()
    assert reference() is None
