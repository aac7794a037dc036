import { expect, test } from "vitest";
import { addedTexts, describedFields, proposalGroup, referencedIds, resultOwnership } from "./proposals";
import { findQuote } from "./quote";

test("proposals are grouped by their category, else by what they do", () => {
  const group = (command: string, category: string | null = null) =>
    proposalGroup({ command, category, input: null });
  expect(group("supersedeItem", "alias")).toBe("names");
  expect(group("supersedeItem", "my own")).toBe("replacements");
  expect(group("rememberTask", "commitment")).toBe("work");
  expect(group("somethingNew")).toBe("others");
});

test("references are found as text and as objects", () => {
  const input = { id: "ent_1", by: { id: "ent_2" }, reason: "a short form", subject: { key: "Ada" } };
  expect(referencedIds({ command: "supersedeItem", category: null, input })).toEqual([
    "ent_1",
    "ent_2",
    "Ada",
  ]);
  expect(referencedIds({ command: "remember", category: null, input: null })).toEqual([]);
});

test("what would be added is shown in its own words", () => {
  const added = (command: string, input: object) => addedTexts({ command, category: null, input });
  const events = [{ author: "a.example", content: "Pay here." }, { content: "Now!" }];
  expect(added("recordEvents", { events })).toEqual(["a.example: Pay here.", "Now!"]);
  expect(added("rememberTask", { title: "Call Ben" })).toEqual(["Call Ben"]);
  const fact = { subject: { key: "Ada" }, predicate: "lives_in", object: "Porto" };
  expect(added("rememberFact", fact)).toEqual(["Ada lives_in Porto"]);
  expect(added("correctItem", { set: { text: "x" } })).toEqual([]);
});

test("fields of a new task are named in words", () => {
  const input = { title: "Call Ben", dueAt: "2030-01-01T00:00:00Z", domain: "user", assignee: "Dov" };
  expect(describedFields(input)).toEqual([
    { label: "Due at", value: "2030-01-01T00:00:00Z" },
    { label: "Assignee", value: "Dov" },
  ]);
});

test("quotes are counted in code points", () => {
  expect(findQuote("🚠 Up! I'll call.", { start: 6, end: 16 })).toEqual({
    before: "🚠 Up! ",
    quoted: "I'll call.",
    after: "",
  });
  expect(findQuote("all", {}).quoted).toBe("all");
});

test("the owner and the domain of a result are those of the input, or else the defaults", () => {
  const proposal = { category: null, owner: "crawler" };
  const of = (command: string, input: unknown) => resultOwnership({ ...proposal, command, input });
  expect(of("remember", { text: "tea" })).toEqual({ owner: "crawler", domain: "USER" });
  expect(of("recordEvents", { stream: { key: "web", owner: "ann", domain: "organization" } })).toEqual({
    owner: "ann",
    domain: "ORGANIZATION",
  });
  expect(of("recordEvents", { stream: { id: "str_1" } })).toBeNull();
  expect(of("forgetItem", { id: "mem_1" })).toBeNull();
});
