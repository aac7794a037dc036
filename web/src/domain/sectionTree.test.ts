import type { Nodes } from "mdast";
import { expect, test } from "vitest";
import { buildSectionTree } from "./sectionTree";

/** Return the text of a section with its links as `<words → target>`. The server has linked `linked` to `doc`. */
function show(text: string, linked?: string, definitions?: Record<string, string>): string {
  const start = linked ? [...text.slice(0, text.indexOf(linked))].length : 0;
  const links = linked ? [{ start, end: start + linked.length, documentId: "doc", sectionId: null }] : [];
  return format(buildSectionTree({ text, links }, definitions));
}

function format(node: Nodes): string {
  expect(["html", "image", "imageReference", "linkReference"]).not.toContain(node.type);
  const words = "children" in node ? node.children.map(format).join("") : "value" in node ? node.value : "";
  return node.type === "link"
    ? `<${words} → ${node.url || String(node.data?.hProperties?.dataDocument)}>`
    : words;
}

test.each([
  ["📦📦 [a](a.md), [b](b.md), [again](a.md)", "[a](a.md)", "📦📦 <a → doc>, b, <again → doc>"],
  ["[[Page#Part|words]], [[Other]]", "[[Page#Part|words]]", "<words → doc>, Other"],
  ["![[Note]]", "![[Note]]", "<Note → doc>"],
  ["Ask the team now", "the team", "Ask <the team → doc> now"],
  ['Ask <a href="a.html">us</a>.', '<a href="a.html">us</a>', "Ask <us → doc>."],
  ["See https://example.com/a.", "https://example.com/a", "See <https://example.com/a → doc>."],
])("the server's link in %j leads to its document", (text, linked, expected) => {
  expect(show(text, linked)).toBe(expected);
});

test("a reference uses the definition of another section", () => {
  const definitions = { duty: "a.md", site: "https://example.com", bad: "javascript:alert(1)" };
  expect(show("[ring][duty], [Site], [bad], [constructor]", "[ring][duty]", definitions)).toBe(
    "<ring → doc>, <Site → https://example.com>, bad, [constructor]",
  );
});

test.each([
  ["<script>alert(1)</script>", "<script>alert(1)</script>"],
  ["a <img src=x onerror=alert(1)>", "a <img src=x onerror=alert(1)>"],
  [
    "[a](javascript:alert(1)) [b](JaVa&#115;cript:x) [c](data:text/html,x) [d](//example.com) [e](/operate)",
    "a b c d e",
  ],
  ["<javascript:alert(1)>", "javascript:alert(1)"],
  ["![map](https://example.com/a.png)", "<Picture: map → https://example.com/a.png>"],
])("hostile Markdown stays text: %j", (text, expected) => {
  expect(show(text)).toBe(expected);
});
