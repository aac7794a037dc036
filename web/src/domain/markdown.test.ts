import { expect, test } from "vitest";
import { plainText } from "./markdown";

test.each([
  ["Ask the [Workshop team](workshop-team.md), **today**.", "Ask the Workshop team, today."],
  [
    "See [[Page#Heading|these words]], ![[Note]] and [[Page#Heading]].",
    "See these words, Note and Page › Heading.",
  ],
  ["See [the guide][setup], not a[i][j].", "See the guide, not a[i][j]."],
  ["A wrapped\nline with `[[code]]`.", "A wrapped line with [[code]]."],
  ["Steps:\n\n3. Pack it.\n4. Send it.", "Steps:\n3. Pack it.\n4. Send it."],
  ["| tent | price |\n|---|--:|\n| Ridge | £240 |", "tent · price\nRidge · £240"],
  ["| Ridge | £240 |\n| Basecamp | £410 |", "Ridge · £240\nBasecamp · £410"],
  ["```sh\nrm *.tmp *.bak\n```", "rm *.tmp *.bak"],
  ["From ~5 to ~10 <!-- check -->days", "From ~5 to ~10 days"],
])("%j is read as %j", (source, words) => {
  expect(plainText(source)).toBe(words);
});

test("a text that is too deep or too long stays as it is", () => {
  for (const source of [`${">".repeat(300)} deep`, "*a* ".repeat(5_000)])
    expect(plainText(source)).toBe(source);
});
