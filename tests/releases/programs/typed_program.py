"""A program that uses a client generated from `types.graphql`: `python typed_program.py URL KEY`. The key is a user's,
in a tenant with the sample shop."""

import asyncio
import sys

from typed_client import Client, ConflictError


async def use_own_operations_and_upserts(client):
    bargains = await client.bargains(price=20)
    assert [product.name for product in bargains.cheaper_than] == ["Chai"]
    assert [supplier.name for supplier in bargains.suppliers.nodes] == ["Leaf & Co"]
    assert int(bargains.products.aggregate.barcode_exact.max) == 4000000000017

    order = (await client.reorder(number=1, new_number=8)).reorder
    assert order.status == "OPEN"
    assert [product.name for product in order.products.nodes] == ["Chai"]

    saved = (await client.save_order(number=8, status="PAID")).upsert_order.order
    assert (saved.id, saved.status) == (order.id, "PAID")


async def main(url, key):
    async with Client(url, token=key) as client:
        catalog = await client.catalog(minimum=5)
        chai, rooibos = catalog.products.nodes
        assert (chai.name, chai.price_of, int(chai.barcode), rooibos.name) == ("Chai", 36, 4000000000017, "Rooibos")
        assert (chai.supplier.node.name, chai.supplier.properties.cost) == ("Leaf & Co", 2.75)
        totals = catalog.products.aggregate
        assert (totals.count, totals.price.max) == (2, 21)
        assert catalog.all_settings.nodes == []

        order = (await client.place_order(number=7, sku=1)).create_order.order
        assert (order.status, order.placed_at.hour) == ("OPEN", 9)
        assert [(edge.node.name, edge.properties.quantity) for edge in order.products.edges] == [("Chai", 3)]

        codes = []
        try:
            await client.place_order(number=7, sku=2)
        except ConflictError as error:
            codes = [problem.code for problem in error.problems]
        assert codes == ["NOT_UNIQUE"]

        async for event in client.open_orders():
            if event.order_changed.typename == "OrderChanged":
                assert (event.order_changed.order.number, event.order_changed.matches) == (7, False)
                break
            await client.pay(number=7)

        versions = (await client.order_history(number=7)).order.history.nodes
        assert [version.node.status for version in versions] == ["OPEN", "PAID"]
        await client.cancel(number=7)
        assert (await client.order_history(number=7)).order is None

        await use_own_operations_and_upserts(client)
    sys.stdout.write("done\n")


asyncio.run(main(*sys.argv[1:]))
