"""Find sections and buttons on the console's pages, and fill in its forms for signing in."""

from playwright.sync_api import Locator, Page

PASSWORD, NEW_PASSWORD = "correct horse battery", "staple gun in a café"


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).last.click()


def sign_in(page: Page, name: str, password: str) -> None:
    page.get_by_label("Name").fill(name)
    page.get_by_label("Password").fill(password)
    press(page, "Sign in")


def choose_password(page: Page, password: str) -> None:
    page.get_by_label("New password").fill(password)
    page.get_by_label("Repeat it").fill(password)
    page.get_by_label("Repeat it").press("Enter")


def find_section(page: Page, title: str) -> Locator:
    return page.locator("section", has=page.get_by_role("heading", name=title, exact=True))
