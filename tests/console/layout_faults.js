// Return what can't be read or reached in the open dialog, or else on the page.
() => {
  const dialog = [...document.querySelectorAll("[role=dialog]")].at(-1);
  const frame = dialog?.parentElement ?? document.querySelector("main");
  const faults = [];
  const report = (fault, node) =>
    faults.push(`${fault}: ${node.className} "${node.textContent.slice(0, 40)}"`);

  // Tables and code may scroll in a box of their own, but no page or dialog does.
  for (const box of [document.documentElement, frame])
    if (box.scrollWidth > box.clientWidth + 1) report("scrolls sideways", box);

  const texts = document.createTreeWalker(dialog ?? document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode;
    let block = text.parentElement;
    if (text.data.trim().length < 4 || !block.checkVisibility()) continue;
    if (block.closest(".visually-hidden, svg, [style*='clip'], .cm-announced")) continue;
    while (["inline", "contents"].includes(getComputedStyle(block).display)) block = block.parentElement;
    const range = document.createRange();
    range.selectNode(text);
    const box = block.getBoundingClientRect();
    const lineCount = range.getClientRects().length;
    const isBrokenWord = lineCount > 1 && /^\w{4,12}$/.test(text.data) && box.height > 30;
    if (box.width < 12 || isBrokenWord || (lineCount > 2 && box.width < 50)) report("is squeezed", block);
    const isClipped = getComputedStyle(block).overflowX !== "visible";
    if (!isClipped && range.getBoundingClientRect().right > box.right + 8) report("leaves its box", block);
  }

  // A box that is lower than its content lets the content run over the next one.
  for (const box of frame.querySelectorAll(":not(svg *)")) {
    const [last, next] = [box.lastElementChild, box.nextElementSibling];
    if (!last || !next || getComputedStyle(box).overflowY !== "visible") continue;
    if ([last, next].some((each) => ["absolute", "fixed"].includes(getComputedStyle(each).position)))
      continue;
    if (!last.checkVisibility()) continue;
    const [own, inner, below] = [box, last, next].map((each) => each.getBoundingClientRect());
    if (own.width && below.height && below.top >= own.bottom && inner.bottom > below.top + 8)
      report("overlaps what follows", box);
  }

  const buttons = [...(dialog?.querySelectorAll("button") ?? [])];
  for (const button of buttons.filter(
    (each) => each.type === "submit" || each.matches("[class*=primary], [class*=danger]"),
  )) {
    const { x, y, width, height } = button.getBoundingClientRect();
    const topmost = document.elementFromPoint(x + width / 2, y + height / 2);
    if (!button.contains(topmost))
      report(topmost ? `is behind ${topmost.cloneNode().outerHTML}` : "is out of view", button);
  }
  return [...new Set(faults)];
};
