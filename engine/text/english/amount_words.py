"""The words for currencies and units, and for what amounts are about. All are in lower case; plurals need no entry."""

from typing import NamedTuple

from engine.text.english.times import MONTHS

CURRENCIES = {
    "USD": "$, us$, us, dollar, us dollar, buck", "EUR": "€, euro", "GBP": "£, pound, quid, sterling",
    "INR": "₹, rs, rs., rupee", "JPY": "¥, 円, yen", "CNY": "元, yuan, rmb, kuai", "KRW": "₩, won",
    "CAD": "c$, ca$, canadian dollar", "AUD": "a$, au$, australian dollar, aussie dollar", "NZD": "nz$", "SGD": "s$",
    "HKD": "hk$", "TWD": "nt$", "BRL": "r$, reais", "MXN": "mx$, peso", "ARS": "ar$", "CLP": "chilean peso",
    "COP": "colombian peso", "PHP": "₱, philippine peso", "CHF": "franc", "SEK": "kr, kronor, krona", "NOK": "kroner",
    "DKK": "dkr", "PLN": "zł, zl, zloty, złoty", "CZK": "kč, koruna, korun", "HUF": "forint", "RON": "lei",
    "TRY": "₺, tl, lira", "RUB": "₽, ruble, rouble", "UAH": "₴, hryvnia", "ILS": "₪, shekel, nis", "AED": "dirham, dhs",
    "SAR": "riyal", "EGP": "egyptian pound", "ZAR": "r, rand", "NGN": "₦, naira", "KES": "ksh, shilling, bob",
    "GHS": "₵, cedi", "PKR": "pakistani rupee", "BDT": "৳, taka", "THB": "฿, baht", "VND": "₫, dong",
    "IDR": "rp, rupiah", "MYR": "rm, ringgit",
}  # fmt: skip
"""By ISO code. A name that several currencies share is listed with the most used one."""

UNITS: dict[str, dict[str, float]] = {
    "km": {"km kilometre kilometer": 1, "m metre meter": 0.001},
    "miles": {"mile mi": 1},
    "yards": {"yard yd": 1},
    "minutes": {"minute min": 1, "hour hr h": 60},
    "litres": {"litre liter l": 1, "ml": 0.001},
    "kg": {"kg kilo kilogram": 1},
    "lb": {"lb": 1, "stone": 14},
    "bpm": {"bpm": 1},
    "steps": {"step": 1},
    "lengths": {"length": 1},
    "laps": {"lap": 1},
    "pages": {"page pp": 1},
    "words": {"word": 1},
    "calories": {"calorie kcal cal": 1},
    "push-ups": {"push-up pushup press-up pressup": 1},
    "pull-ups": {"pull-up pullup chin-up": 1},
    "cigarettes": {"cigarette cig": 1},
}
"""By the name under which they are stored: words, each with how many of the unit it is."""
UNIT_KINDS = {
    "bpm": "pulse", "steps": "walking", "lengths": "swimming", "pages": "reading", "words": "writing",
    "push-ups": "gym", "pull-ups": "gym", "cigarettes": "smoking",
}  # fmt: skip
"""What a unit is always about."""
MEASURED_KINDS = {
    "km": {"exercise", "car"},
    "miles": {"exercise", "car"},
    "yards": {"exercise"},
    "minutes": {"exercise", "sleep", "study", "practice", "work", "meditation", "reading", "writing"},
    "litres": {"water"},
    "kg": {"weight", "gym"},
    "lb": {"weight", "gym"},
}
"""These units also give sizes and durations, which nobody adds up. They count only for these kinds."""
RECURRING_KINDS = frozenset(["food", "drinks", "transport", "exercise", "smoking"])
"""Things that are bought again at the same price."""


class Kind(NamedTuple):
    """The first of `words` describe it to the embedder, and `subject` is the label that speaks for it, unless it
    `is_only_named`. `parent` is the more general kind. What is no expense is only measured, such as a run."""

    words: str
    parent: str = ""
    subject: str = ""
    is_only_named: bool = False
    is_expense: bool = True


KINDS = {
    "food": Kind("food, food and drink", is_only_named=True),
    "groceries": Kind(
        "supermarket, grocery, vegetable, fruit, milk, bread, egg, meat, veg, veggie, cheese, butter, flour, rice, "
        "produce, butcher, greengrocer, market, food shop, food shopping, big shop, weekly shop, aldi, lidl, tesco, "
        "sainsbury, asda, waitrose, morrisons, co op, co-op, coop, costco, walmart, kroger, safeway, trader joe, "
        "whole foods, woolworths, woolies, coles, loblaws, carrefour, rewe, edeka, mercadona, spar, dmart, "
        "bigbasket, instacart",
        parent="food",
        subject="@food",
    ),
    "eating out": Kind(
        "restaurant, meal, pizza, burger, curry, noodle, sandwich, sushi, ramen, taco, burrito, kebab, salad, soup, "
        "dumpling, chips, fries, eat out, ate out, canteen, cafeteria, diner, fast food, street food, mcdonald, "
        "kfc, chipotle",
        parent="food",
        subject="@food",
    ),
    "coffee": Kind(
        "cafe, latte, cappuccino, espresso, flat white, americano, mocha, cortado, cold brew, café, coffee shop, "
        "starbucks, costa, dunkin",
        parent="eating out",
        subject="@drink",
    ),
    "breakfast": Kind("brunch, brekkie", is_only_named=True, parent="eating out"),
    "lunch": Kind("lunchtime meal, meal deal", is_only_named=True, parent="eating out"),
    "dinner": Kind("supper, evening meal", is_only_named=True, parent="eating out"),
    "takeaway": Kind(
        "takeout, food delivery, ordering in, order in, ordered in, take-out, deliveroo, doordash, uber eats, "
        "ubereats, grubhub, just eat, swiggy, zomato",
        parent="eating out",
    ),
    "snacks": Kind(
        "cake, pastry, ice cream, chocolate, crisps, croissant, muffin, donut, cookie, tea, chai, boba, smoothie, "
        "juice",
        parent="eating out",
        subject="@food",
    ),
    "drinks": Kind("beer, wine, pub, bar, cocktail, pint, alcohol, booze, night out", subject="@drink"),
    "transport": Kind("transportation, commute, commuting, getting around", is_only_named=True),
    "car": Kind(
        "mechanic, tyre, tire, oil change, van, truck, vehicle, garage, car wash, motorbike, scooter, toll, "
        "parking, drive, drove, driving",
        parent="transport",
        subject="@transport",
    ),
    "fuel": Kind(
        "petrol, diesel, gasoline, gas, tank, fill, filled, fill-up, refuel, refuelled",
        is_only_named=True,
        parent="car",
    ),
    "taxi": Kind(
        "cab, uber, rickshaw, lyft, rideshare, bolt, ola, auto, tuk tuk, didi, minicab",
        parent="transport",
        subject="@transport",
    ),
    "public transport": Kind(
        "bus, train, metro, subway, tram, fare, rail, transit, bus ticket, train ticket, bus pass",
        parent="transport",
        subject="@transport",
    ),
    "travel": Kind(
        "holiday, hotel, flight, vacation, hostel, airbnb, ferry, trip, campsite, accommodation, airfare, visa, "
        "souvenir",
        subject="@travel",
    ),
    "bills": Kind(
        "electricity, utility, internet, phone bill, water bill, gas bill, insurance, electric, broadband, heating, tax"
    ),
    "rent": Kind("mortgage, landlord", is_only_named=True, parent="bills"),
    "subscriptions": Kind("netflix, spotify, streaming, software, hosting, domain, membership, app", parent="bills"),
    "household": Kind(
        "furniture, plumber, paint, tool, appliance, cleaning, laundry, electrician, diy, hardware, ikea, lamp, sofa",
        subject="@household",
    ),
    "garden": Kind("plant, seed, compost, shrub, soil, mulch, perennial, gardening, fertilizer, fertiliser, lawn"),
    "health": Kind(
        "doctor, pharmacy, medicine, dentist, prescription, therapy, physio, chemist, meds, medical, hospital, "
        "optician",
        subject="@health",
    ),
    "personal care": Kind("haircut, barber, cosmetics, salon, skincare, toiletries, shampoo, makeup, massage"),
    "clothes": Kind(
        "clothing, shoe, jacket, shirt, jeans, dress, boot, coat, sneaker, trainers, trousers, sock, jumper, sweater",
        subject="@clothes",
    ),
    "electronics": Kind("gadget, laptop, phone, headphone, charger, computer, camera, monitor", subject="@devices"),
    "gifts": Kind("present, birthday present, bouquet, donation, charity"),
    "pets": Kind("vet, dog, cat, dog food, cat food, pet food, litter, kibble, puppy, kitten", subject="@pets"),
    "children": Kind("childcare, toy, nappy, diaper, babysitter, daycare, kid, baby", subject="@children"),
    "entertainment": Kind("cinema, concert, theatre, museum, game, movie, gig, festival, theater, bowling"),
    "hobbies": Kind("hobby, craft, yarn, art supplies, fabric, wool, knitting, pottery, sewing", subject="@hobbies"),
    "reading": Kind("book, novel, bookshop, ebook, paperback, kindle, bookstore, read", subject="@reading"),
    "writing": Kind("wrote, write, written", is_expense=False),
    "study": Kind(
        "course, tuition, textbook, lesson, studied, studying, revision, revised, homework, tutor, flashcard",
        subject="@study",
    ),
    "practice": Kind("piano, guitar, violin, practise, practised, practiced, practising, practicing", is_expense=False),
    "work": Kind("worked, overtime, billable, billed, shift", is_expense=False),
    "exercise": Kind("sport, fitness, exercised, exercising, cardio", is_only_named=True),
    "walking": Kind("walk, walked, hike, hiked, hiking", is_expense=False, parent="exercise"),
    "running": Kind(
        "run, ran, jog, jogged, jogging, treadmill, parkrun, marathon", is_expense=False, parent="exercise"
    ),
    "cycling": Kind("bike, bicycle, inner tube, puncture, cycle, cycled, biked, biking, ride, rode", parent="exercise"),
    "swimming": Kind("swim, pool, swam, swum, lido", is_only_named=True, parent="exercise"),
    "rowing": Kind("rowed, erg, rower", is_only_named=True, parent="exercise"),
    "gym": Kind("workout, yoga, pilates, climbing, worked out, bench, squat, deadlift", parent="exercise"),
    "meditation": Kind("meditate, meditated, meditating", is_expense=False),
    "sleep": Kind("slept, sleeping", is_expense=False),
    "water": Kind("drank, hydration", is_expense=False),
    "weight": Kind("weigh, weighed, weighing, weigh-in, scale", is_expense=False),
    "pulse": Kind("heart rate", is_expense=False),
    "smoking": Kind("tobacco, vape, smoked, smoke", is_only_named=True),
    "savings": Kind("save, saving, emergency fund", is_expense=False),
}

EMPTY_WORDS = frozenset(
    """
    a about actually after afternoon again ago all almost already also altogether am an and another any anyway
    approx are around as at back be because been before being bit blew both bought btw but buy by came can charged
    come cost costs could day days did do does doing done down dropped each earlier else even evening ever every few
    finally for forked fri friday from get getting go going got grab grabbed had haha has have having he her here
    him his how i i'd i'll i'm i've if im in instead into is it it's its ive just last like little logged lol lot
    make managed many me meant mine mon monday month more morning much my myself nearly new night no not now
    obviously of off oh ok okay on once one only oops or order ordered other our out over paid pay paying per picked
    plus pretty put quick quite really roughly sale same sat saturday share she shelled should so some sorry spend
    spending spent split splurged still sun sunday than that that's thats the their them then there these they this
    tho those though thu thur thurs thursday time to today tonight too took total treated tue tues tuesday ugh up us
    usual very wait was we we've wed wednesday week weekend well went were what what's whats when which while who
    whole why will with worth would yeah year yep yes yesterday you your
    """.split()
) | frozenset(MONTHS)
"""They tell nothing of what an amount was for."""
ACCOUNTING_WORDS = frozenset(
    """
    add afford aim aiming amount autumn average below budget cap compare daily end expense expenses far goal goals
    hit keep keeping least less limit long max maximum meet meeting money monthly most next set spring start stay
    stays sum summer target tell thing track try trying under want weekly weeks winter within
    """.split()
)
"""Words of goals and of requests for sums that name no topic."""
