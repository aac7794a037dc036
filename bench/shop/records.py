"""Loads the shop's catalog, its customers' records and its policy into a database."""

import re
from pathlib import Path

from bench.inputs.files import Entry
from memql.client import Database

TYPES = Path(__file__).with_name("types.graphql")
_ORDER_CONTEXT = '@context(fields: ["orderId"'
_ALWAYS_ORDER_CONTEXT = '@context(always: true, fields: ["orderId"'

_CREATE_OWNED = "UNWIND $rows AS row CREATE (n:{label} {{owner: row.owner}}) SET n += row.values"
_CREATE_LINES = """
    UNWIND $rows AS row
    MATCH (o:Order {orderId: row.orderId}), (p:Product {productId: row.productId})
    CREATE (o)-[:CONTAINS {position: row.position, itemId: row.itemId, options: row.options, price: row.price}]->(p)"""
_CREATE_PAYMENTS = """
    UNWIND $rows AS row
    MATCH (o:Order {orderId: row.orderId}), (m:PaymentMethod {methodId: row.methodId})
    WHERE m.owner = o.owner
    CREATE (o)-[:PAID_BY {position: row.position, direction: row.direction, amount: row.amount}]->(m)"""


def load_shop(db: Database, shop: Entry, *, always: bool) -> None:
    """With `always`, every context has the customer's orders and a part of the policy."""
    types = TYPES.read_text("utf-8")
    db.apply_typedefs(types.replace(_ORDER_CONTEXT, _ALWAYS_ORDER_CONTEXT) if always else types)

    _load_catalog(db, list(shop["products"].values()))
    _load_customers(db, list(shop["customers"].values()))
    _load_orders(db, list(shop["orders"].values()))
    db.put_document("policy", shop["policy"], domain="organization", always=always)


def _load_catalog(db: Database, products: list[Entry]) -> None:
    rows = [{"productId": product["product_id"], "name": product["name"]} for product in products]
    db.sync_table("Product", rows, key="productId")

    variants = [
        {
            "itemId": variant["item_id"],
            "options": _list_options(variant),
            "price": variant["price"],
            "available": variant["available"],
            "product": product["product_id"],
        }
        for product in products
        for variant in product["variants"].values()
    ]
    db.sync_table("Variant", variants, key="itemId")


def _load_customers(db: Database, customers: list[Entry]) -> None:
    accounts = [{"owner": customer["user_id"], "values": _convert_customer(customer)} for customer in customers]
    db.execute(_CREATE_OWNED.format(label="Customer"), rows=accounts)

    methods = [
        {"owner": customer["user_id"], "values": _convert_method(method)}
        for customer in customers
        for method in customer["payment_methods"].values()
    ]
    db.execute(_CREATE_OWNED.format(label="PaymentMethod"), rows=methods)


def _load_orders(db: Database, orders: list[Entry]) -> None:
    rows = [{"owner": order["user_id"], "values": _convert_order(order)} for order in orders]
    db.execute(_CREATE_OWNED.format(label="Order"), rows=rows)

    lines = [
        {
            "orderId": order["order_id"],
            "position": position,
            "productId": item["product_id"],
            "itemId": item["item_id"],
            "options": _list_options(item),
            "price": item["price"],
        }
        for order in orders
        for position, item in enumerate(order["items"])
    ]
    db.execute(_CREATE_LINES, rows=lines)

    payments = [
        {
            "orderId": order["order_id"],
            "position": position,
            "methodId": payment["payment_method_id"],
            "direction": _format_enum(payment["transaction_type"]),
            "amount": payment["amount"],
        }
        for order in orders
        for position, payment in enumerate(order["payment_history"])
    ]
    db.execute(_CREATE_PAYMENTS, rows=payments)


def _convert_customer(customer: Entry) -> Entry:
    return {
        "userId": customer["user_id"],
        "firstName": customer["name"]["first_name"],
        "lastName": customer["name"]["last_name"],
        "email": customer["email"],
        **customer["address"],
    }


def _convert_method(method: Entry) -> Entry:
    return {
        "methodId": method["id"],
        "source": _format_enum(method["source"]),
        "brand": method.get("brand"),
        "lastFour": method.get("last_four"),
        "balance": method.get("balance"),
    }


def _convert_order(order: Entry) -> Entry:
    return {
        "orderId": order["order_id"],
        "status": _format_enum(order["status"]),
        **order["address"],
        "trackingIds": [key for shipment in order["fulfillments"] for key in shipment["tracking_id"]],
        "shippedItemIds": [key for shipment in order["fulfillments"] for key in shipment["item_ids"]],
    }


def _list_options(item: Entry) -> list[str]:
    return [f"{name}: {value}" for name, value in item["options"].items()]


def _format_enum(text: str) -> str:
    return "_".join(re.findall(r"[A-Z]+", text.upper()))
