// Pinning, and what a turn changed. Run by tests/system/clients/test_typescript_package.py.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { connect, open } from "memql-client";

const db = await open();
after(() => db.close());
const texts = (items) => items.map(({ text }) => text);

test("a note is pinned and unpinned", async () => {
  const ann = db.user("ann");
  const { id } = await ann.remember("Desk 9", { pinned: true });
  assert.deepEqual(texts(await ann.pinned()), ["Desk 9"]);
  assert.equal((await ann.unpin(id)).pinned, false);
  assert.equal((await ann.pin(id)).pinned, true);
  assert.match(await ann.tools().call("pin", { id }), /^Error/);
  await ann.tools({ names: ["pin"] }).call("pin", { id, pinned: false });
  assert.deepEqual(await ann.pinned(), []);
  await ann.add("Gluten makes me really ill.");
  assert.deepEqual(texts(await ann.statements()), ["Gluten makes me really ill."]);
  assert.deepEqual(texts((await ann.profile()).quoted), ["Gluten makes me really ill."]);
});

test("what got past an error is reported when it recurs", async () => {
  const cy = db.user("cy");
  const missing = "Exit code 127\nsh: 1: jest: not found";
  const run = (id, command, content) => [
    { role: "assistant", tool_calls: [{ id, function: { name: "bash", arguments: JSON.stringify({ command }) } }] },
    { role: "tool", tool_call_id: id, content },
  ];
  await cy.add([{ role: "user", content: "Run the tests." }, ...run("a", "jest", missing), ...run("b", "npx jest", "ok")]);
  for (const result of [missing, { exitCode: 127, stderr: `${"x y\n".repeat(1e6)}${missing}` }]) {
    assert.match((await cy.lessons("bash", { command: "jest" }, result)).text, /`npx jest` worked instead/);
  }
  assert.equal((await cy.lessons("bash", undefined, new Error("timed out"))).text, "");
  assert.equal((await cy.lessons("bash", {}, missing, { where: { "metadata.project": "x" } })).text, "");
});

test("a database names a partition, and its users don't", async () => {
  const names = [];
  const fetch = (url, request) => {
    names.push(request.headers["x-memql-partition"]);
    return globalThis.fetch(url, request);
  };
  const key = readFileSync(`${db.path}/admin.key`, "utf8").trim();
  const named = connect(db.url, { key, fetch }).inPartition({ user: 42 });
  for (const each of [named, named.inPartition("each"), named.user("ann")]) await each.query("RETURN 1");
  assert.deepEqual(names, ["user:42", "each", undefined]);
});

test("members read the documents of their team", async () => {
  const team = db.team("hr");
  await db.putDocument("leave", "Everybody has thirty days of leave.", { team: "hr" });
  assert.deepEqual(await team.add("hana", 7), ["7", "hana"]);
  assert.deepEqual(await team.remove(7), ["7"]);
  assert.equal((await db.user("hana").documents()).length, 1);
  assert.equal((await db.user(7).documents()).length, 0);

  await db.user("hana").remember("Takes her leave in May");
  await db.eraseUser("hana");
  assert.deepEqual(await team.members(), []);
  assert.equal((await db.removeDocument("leave", { team: "hr" })).removed, 1);
});

test("a document and a pin of the organization are in every context", async () => {
  const options = { domain: "organization" };
  const rule = await db.remember("Never promise a date.", options);
  await db.pin(rule.id);
  await db.putDocument("rules", "Refunds take a week.", { ...options, always: true });
  const ida = db.user("ida");
  assert.match((await ida.context("Hello!")).text, /Refunds take a week.*Never promise/s);
  const { omittedAlways } = await ida.context("Hello!", { maxTokens: 1 });
  assert.deepEqual(
    omittedAlways.map(({ kind }) => kind),
    ["pin", "document"],
  );

  await db.unpin(rule.id);
  assert.equal((await db.putDocument("rules", null, { ...options, always: false })).kept, 1);
  assert.equal((await ida.documents())[0].always, false);
  assert.equal((await ida.context("Hello!")).text, "");
  await db.removeDocument("rules", options);
});

test("a change is listed and undone", async () => {
  const bob = db.user("bob", { name: "Bob" });
  await bob.changes(await bob.add("I live in Porto."));
  const changes = await bob.changes((await bob.add("I moved to Lisbon.")).ids);
  const ended = changes.find(({ action }) => action === "ended");
  assert.equal(changes.totalCount, changes.length);
  assert.deepEqual([await bob.undo(ended), await bob.undo(ended.id)], [true, false]);
  assert.deepEqual(texts(await bob.facts()), [ended.item.text]);
});
