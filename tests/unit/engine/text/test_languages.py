"""Which language a text is in, and its names and times. The sentences are model-written."""

from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.projections.texts.terms import tokenize, tokenize_query
from engine.memory.tracking.amounts.other_languages import find_payments
from engine.text.annotated_text import AnnotatedText
from engine.text.entity_patterns import find_mentions
from engine.text.languages.detection import find_language
from engine.text.time_expressions import find_local_times, find_time_expressions, to_datetime

TUESDAY = datetime(2026, 12, 29, 10, tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "language"),
    [
        ("Wo wohne ich?", "de"), ("mein Golf macht komische Geräusche", "de"), ("¿Dónde vivo?", "es"),
        ("il faut que j'appelle le plombier", "fr"), ("我的iPhone坏了", "zh"),
        ("明日は雨です", "ja"), ("Где я живу?", "ru"),
        ("Los Angeles was great", None), ("dinner at La Perla with Müller", None), ("café 3,50 €", None),
        ("ta very much", None), ("see example.de/und/der", None), ("What is 끝말잇기?", None), ("", None),
    ],
)  # fmt: skip
def test_language_is_found_and_a_doubt_counts_as_english(text, language):
    assert find_language(text) == language


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("ich esse kein Fleisch mehr", []),
        ("meine Tochter Lena hat am Freitag Geburtstag", []),
        ("ich fahre mit dem BMW nach Bad Tölz", ["BMW", "Bad Tölz"]),
        ("mi hermana vive en Sevilla", ["Sevilla"]),
    ],
)
def test_nouns_are_no_names(text, names):
    assert [each.name for each in find_mentions(text)] == names


@pytest.mark.parametrize(
    ("text", "days"),
    [
        ("ich war vorgestern beim Arzt", [("vorgestern", "2026-12-27")]),
        ("bin letzte Woche umgezogen", [("letzte Woche", "2026-12-21")]),
        ("lo compré hace 3 días", [("hace 3 días", "2026-12-26")]),
        ("je pars le 12 janvier", [("12 janvier", "2027-01-12")]),
        ("1月12号看牙医", [("1月12号", "2027-01-12")]),
        ("Guten Morgen, die Woche war so lang und ich bin müde", []),
        ("corro por la mañana", []),
        ("ich komme am 45. Januar", []),
    ],
)
def test_common_words_of_time_are_resolved(text, days):
    times = find_time_expressions(text, TUESDAY)
    assert [(text[it.start : it.end], str(to_datetime(it.time_span.start).date())) for it in times] == days


@pytest.mark.parametrize(
    ("language", "text", "english"),
    [
        ("es", "pasado mañana", "in 2 days"), ("pt", "depois de amanhã", "in 2 days"),
        ("es", "antes de ayer", "2 days ago"), ("fr", "avant hier", "2 days ago"), ("it", "ieri l'altro", "2 days ago"),
        ("zh", "上上周", "the week before last"), ("zh", "下下周三", "13 January"), ("zh", "看一下下周三", "6 January"),
        ("zh", "周三上午", "tomorrow"), ("zh", "上个星期五", "25 December 2026"), ("zh", "上上个月", "in October 2026"),
        ("ja", "再来週", "the week after next"), ("ja", "再来年", "in 2028"), ("ja", "来週の水曜日", "6 January"),
        ("de", "vor zwei Wochen", "2 weeks ago"), ("de", "übernächste Woche am Freitag", "15 January"),
        ("es", "hace un mes", "a month ago"), ("es", "la semana que viene", "next week"),
        ("fr", "il y a deux semaines", "2 weeks ago"), ("fr", "dans vingt et un jours", "in 21 days"),
        ("zh", "三天前", "3 days ago"), ("zh", "二十三天前", "23 days ago"),
        ("ru", "двадцать два дня назад", "22 days ago"), ("ru", "через неделю", "in a week"),
        ("ru", "в пятницу", "1 January"), ("ru", "в прошлую среду", "last Wednesday"), ("pl", "w środę", "tomorrow"),
        ("es", "hace un día precioso", ""), ("ru", "настроить рабочую среду", ""), ("zh", "目前年薪", ""),
    ],
)  # fmt: skip
def test_whole_phrase_of_time_means_what_its_translation_does(language, text, english):
    expected = [each.time_span for each in find_time_expressions(english, TUESDAY, selector="future")]
    assert len(expected) == bool(english)
    assert [each.time_span for each in find_local_times(text, language, TUESDAY, selector="future")] == expected


@pytest.mark.parametrize(
    ("text", "query"),
    [
        ("wir haben zwei Katzen", "Wie heißt meine Katze?"),
        ("wir haben zwei Katzen", "Katzen"),
        ("los niños comieron en casa", "¿Dónde van a comer?"),
    ],
)
def test_word_is_found_in_its_other_forms(text, query):
    assert set(tokenize(text)) & set(tokenize_query(query))


@pytest.mark.parametrize(
    ("text", "times"),
    [
        ("Ich habe gestern gebucht, und der Termin ist am 2026-05-04.", ["gestern", "2026-05-04"]),
        ("我觉得这个项目的截止日期是 next Friday 吧", ["next Friday"]),
    ],
)
def test_iso_dates_and_english_times_count_in_any_language(text, times):
    expressions = find_time_expressions(text, datetime(2026, 5, 1, tzinfo=UTC))
    assert [text[each.start : each.end] for each in expressions] == times


PRICE_PARTS = (
    *"0 5 23 1200 31.2. 8.1. € e , . - con 块 元 円 十 百 万 零 两 二 balles pavos 13月 2月31号 ß İ".split(),
    " ",
)


@given(st.sampled_from(["de", "es", "fr", "zh", "und"]), st.lists(st.sampled_from(PRICE_PARTS), max_size=9))
def test_any_payment_is_within_its_message(language, parts):
    message = AnnotatedText("bezahlt pagado payé 花了 " + "".join(parts), "")
    for payment in (each for it in message.sentences for each in find_payments(it, language, TUESDAY)):
        assert 0 <= payment.span[0] < payment.span[1] <= len(message.text)
        assert payment.quantity.value > 0


@pytest.mark.parametrize("number", ["9" * 400, "一" + "万" * 100])
def test_endless_number_is_no_payment(number):
    (sentence,) = AnnotatedText(f"午饭花了{number}元", "").sentences
    assert list(find_payments(sentence, "zh", TUESDAY)) == []


@pytest.mark.parametrize(
    ("price", "value"), [("1,200元", 1_200), ("2.5万元", 25_000), ("1万2", 12_000), ("3千块", 3_000), ("四百五", 450)]
)
def test_chinese_price_has_its_whole_value(price, value):
    (sentence,) = AnnotatedText(f"昨天买沙发花了{price}", "").sentences
    assert [each.quantity.value for each in find_payments(sentence, "zh", TUESDAY)] == [value]


@pytest.mark.parametrize(
    ("language", "text", "prices"),
    [
        ("zh", "午饭花了¥35", [(35, "CNY")]), ("zh", "买了3块蛋糕", []), ("zh", "坐地铁花了3块钱", [(3, "CNY")]),
        ("de", "ich habe um 8.30 brot gekauft", []), ("es", "pagué 1.200 con 50", [(1_200.5, "MONEY")]),
        ("es", "pagué el menú 3 con 20 euros", [(20, "EUR")]),
    ],
)  # fmt: skip
def test_price_is_told_from_other_numbers(language, text, prices):
    (sentence,) = AnnotatedText(text, "").sentences
    assert [(each.quantity.value, each.quantity.unit) for each in find_payments(sentence, language, TUESDAY)] == prices
