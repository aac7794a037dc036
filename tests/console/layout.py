"""Find what overflows or can't be reached, on a phone and on a laptop."""

import os
from pathlib import Path

from playwright.sync_api import Page, expect

_FIND_FAULTS = Path(__file__).with_name("layout_faults.js").read_text()


def find_layout_faults(page: Page, screenshots: Path | None = None) -> list[str]:
    """Return the faults of the open dialog, or else of the page. `screenshots` is a directory for pictures of these
    faults; with TEST_SCREENSHOTS=1, also of what has none."""
    # React Aria hides a new dialog while it waits for a keyboard on the screen.
    expect(page.locator("[style*='opacity: 0']:has([role=dialog])")).to_have_count(0)
    faults = []
    for width, height in ((375, 667), (1400, 900)):
        page.set_viewport_size({"width": width, "height": height})
        page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
        new_faults = page.evaluate(_FIND_FAULTS)
        if screenshots and (new_faults or os.environ.get("TEST_SCREENSHOTS")):
            page.screenshot(path=screenshots / f"{width}.png")
        faults += [f"at {width}: {fault}" for fault in new_faults]
    return faults


def confirm(page: Page, action: str) -> None:
    """Check the layout of the open dialog, and press its button."""
    button = page.get_by_role("dialog").get_by_role("button", name=action, exact=True)
    expect(button).to_be_enabled()
    expect(page.get_by_role("listbox")).to_have_count(0)  # The list of a select fades out above the buttons.
    assert find_layout_faults(page) == []
    button.click()
