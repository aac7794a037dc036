"""Find what overflows or can't be reached, on a phone and on a laptop."""

from pathlib import Path

from playwright.sync_api import Page, expect

_FIND_FAULTS = Path(__file__).with_name("layout_faults.js").read_text()


def find_layout_faults(page: Page, screenshots: Path | None = None) -> list[str]:
    """Return the faults of the open dialog, or else of the page. `screenshots` is a directory for pictures of it."""
    # React Aria hides a new dialog while it waits for a keyboard on the screen.
    expect(page.locator("[style*='opacity: 0']:has([role=dialog])")).to_have_count(0)
    faults = []
    for width, height in ((375, 667), (1400, 900)):
        page.set_viewport_size({"width": width, "height": height})
        page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
        if screenshots:
            page.screenshot(path=screenshots / f"{width}.png")
        faults += [f"at {width}: {fault}" for fault in page.evaluate(_FIND_FAULTS)]
    return faults
