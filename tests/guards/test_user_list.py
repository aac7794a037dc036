"""Whoever has a private item is listed, and so can be exported and erased."""


def list_users(db):
    return {user["id"] for user in db.graphql("{ users { nodes { id } } }")["users"]["nodes"]}


def test_any_private_item_lists_its_owner(memql_db):
    patterns = {"ann": "Person {name: 'Ann'}", "bob": "Task {title: 'Bob'}", "cleo": "Entity {name: 'Cleo'}"}
    for id_, pattern in patterns.items():
        memql_db.user(id_).execute(f"CREATE (:{pattern})")
    assert list_users(memql_db) == patterns.keys()
    for user in map(memql_db.user, patterns):
        assert list_users(user) == {user.id}
        assert user.id.title() in str(user.graphql("{ export { lines } }"))
        user.erase()
    assert list_users(memql_db) == set()
