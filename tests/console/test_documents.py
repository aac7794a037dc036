"""The console puts a file or a text as a document, shows its sections, and removes it."""

from playwright.sync_api import Page, expect

from tests.harness.accessibility import find_violations

RETURNS = "# Returns\n\n## Période\n\nWithin {} days.\n\nType `<img src=x onerror=alert(1)>`.\n"


def choose_file(page: Page, name: str, content: bytes) -> None:
    page.locator("input[type=file]").set_input_files({"name": name, "mimeType": "text/plain", "buffer": content})
    expect(page.get_by_role("dialog")).to_contain_text(name)


def test_document_is_put_replaced_and_removed(page: Page) -> None:
    mutation = 'mutation { createTenant(input: {name: "documents"}) { __typename } }'
    assert page.request.post("/graphql", data={"query": mutation}).ok
    page.goto("/documents?tenant=documents")
    main, dialog, save = page.get_by_role("main"), page.get_by_role("dialog"), page.get_by_role("button", name="Save")
    expect(main).to_contain_text("There are no documents.")

    page.get_by_role("button", name="Add a document").click()
    choose_file(page, "chat.md", b"User: Tin?\nAssistant: Yes.")
    save.click()
    expect(dialog).to_contain_text("is no document")
    choose_file(page, "returns.md", RETURNS.format(30).encode())
    dialog.get_by_role("button", name="Only me").click()
    page.get_by_role("option", name="The whole organization").click()
    save.click()
    expect(main).to_contain_text("returns.md · for the organization · version 1")
    main.get_by_role("link", name="Returns").click()
    expect(main).to_contain_text("PériodeWithin 30 days.")
    expect(main).to_contain_text("<img src=x onerror=alert(1)>")

    page.get_by_role("button", name="New version").click()
    page.get_by_label("Or write a text").fill(RETURNS.format(14))
    save.click()
    expect(main).to_contain_text("1 section added, 1 kept, 1 removed")
    expect(main).to_contain_text("Within 14 days.")
    expect(main).not_to_contain_text("30 days")
    assert find_violations(page) == []

    page.go_back()
    main.get_by_role("button", name="Remove").click()
    page.get_by_role("button", name="Remove").last.click()
    expect(main).to_contain_text("There are no documents.")

    page.get_by_role("button", name="Add a document").click()
    page.get_by_label("Or write a text").fill("Tin is light.")
    dialog.get_by_label("Key").fill("roof")
    save.click()
    expect(main).to_contain_text("roof · for local")
    page.get_by_role("button", name="Add a document").click()
    dialog.get_by_label("Key").fill("roof")
    expect(dialog).to_contain_text("will be replaced")
