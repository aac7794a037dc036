"""Whatever happens to the items that have had an external key, it names the only one that is true now or later."""

import random

import pytest

from engine.database.journal.recovery import verify_journal
from engine.limits import Limits
from engine.model.commands import EraseItem, Remember, RetireItem, ReviseItem, Undo
from engine.model.key_scopes import item_scope
from engine.model.record_format import Receipt
from memql.types.values import instant
from tests.harness.example_counts import list_seeds
from tests.harness.ledger import ME, Ledger, SteppingClock

DAY = 86_400_000_000


def create_command(rng, ids, position, now):
    days = sorted(rng.sample([-9, -6, -3, 3, 6], 2))
    validity = rng.choice([{}, {"valid_from": instant(now + days[0] * DAY), "valid_to": instant(now + days[1] * DAY)}])
    on_existing_key = rng.choice(["fail", "replace"])
    remember = Remember(text=rng.choice("ab"), external_key="k", on_existing_key=on_existing_key, **validity)
    if not ids:
        return remember
    id_, first = rng.choice(ids[-3:]), max(1, position - rng.randrange(4))
    commands = [
        remember, RetireItem(key="k", kind="Memory"), RetireItem(id=id_), ReviseItem(id=id_, **validity),
        Undo(position=first), Undo(position=first, through=position), EraseItem(id=id_),
    ]  # fmt: skip
    return rng.choices(commands, [8, 2, 2, 4, 4, 2, 1])[0]


@pytest.mark.parametrize("seed", list_seeds(3))
def test_key_has_at_most_one_lasting_item_and_leads_to_it(tmp_path, seed):
    rng, clock, ids, position = random.Random(seed), SteppingClock(), [], 0
    ledger = Ledger(tmp_path, clock, Limits())
    for _ in range(60):
        result = ledger.try_write(create_command(rng, ids, position, clock.now()))
        if isinstance(result, Receipt):
            ids, position = list(dict.fromkeys([*ids, *result.ids])), result.position
        items = map(ledger.index.item, ids)
        lasting = [item.root for item in items if not item.retired and item.valid_to > clock.now()]
        assert lasting in ([], [ledger.index.root_by_key(item_scope("Memory", ME.id), "k")])
    ledger.close()
    assert verify_journal(tmp_path).is_intact
