// What applications pass to the client. tests/system/clients/test_typescript_package.py runs this.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { ForbiddenError, InvalidResponseError, connect, open } from "memql-client";

const warnings = [];
const db = await open(undefined, { onWarning: (message) => warnings.push(message) });
after(() => db.close());

const texts = (items) => items.map(({ text }) => text).sort();

test("a user is one person under any name", async () => {
  await db.user("ann", { name: "Ann Berg" }).add(["I am allergic to nuts.", "I live in Porto."]);
  const ann = db.user("ann", { name: "Ann Weber" });
  await ann.conversation().append("I live in Lisbon.");
  const { facts } = await ann.profile();
  assert.deepEqual(texts(facts), ["Ann Berg is allergic to nuts", "Ann Weber lives in Lisbon"]);
});

test("a Date is a time in Cypher, and finds the text that it was stored as before", async () => {
  const shop = db.user("shop");
  const [at, later] = [new Date("2026-05-04T10:00:00Z"), new Date("2027-01-01T00:00:00Z")];
  await shop.execute("CREATE (:Sale {at: $at})", { at: at.toJSON() });
  await shop.execute("UNWIND $rows AS row MERGE (:Sale {at: row.at})", { rows: [{ at }, { at: later }] });
  const sales = await shop.query("MATCH (s:Sale) WHERE s.at >= $at RETURN s.at AS at ORDER BY at", { at });
  assert.deepEqual([...sales], [{ at: at.toJSON() }, { at: "2027-01-01T00:00:00Z" }]);
  assert.match(sales.notices[0], /a string was compared/);
  assert.equal(sales.plan, undefined);
  assert.match((await shop.query("EXPLAIN MATCH (s:Sale) RETURN s.at")).plan, /Scan/);
  const map = { at: "2026-05-04", $types: { at: "date" } };
  const rows = await shop.query("RETURN $at.year AS year, $map AS map", { at, map });
  assert.deepEqual([...rows], [{ year: 2026, map }]);
});

test("the first turn can be said again", async () => {
  const ada = db.user("ada", { name: "Ada" });
  const counts = [];
  for (const town of ["Porto", "Porto", "Braga", "Porto", "Porto"])
    counts.push((await ada.add([`I live in ${town}.`, { role: "assistant", content: "Noted." }])).ids.length);
  assert.deepEqual(counts, [2, 0, 2, 2, 0]);
  assert.deepEqual(texts(await ada.facts()), ["Ada lives in Porto"]);
});

test("a time under another name counts, or is warned of", async () => {
  const [chat, time] = [db.user("times").conversation(), new Date("2024-03-02T10:00:00Z")];
  const times = [{ created_at: "2024-03-02 11:00+01:00" }, { createdAt: time }, { timestamp: time / 1000 }];
  await chat.add(times.map((fields) => ({ role: "user", content: "I ran.", ...fields })));
  const recorded = (await chat.events()).map(({ validFrom }) => new Date(validFrom));
  assert.deepEqual(recorded, [time, time, time]);
  await chat.add({ role: "user", content: "I swam.", created_at: "2024-03-02T10:00:00" });
  assert.match(warnings.at(-1), /`created_at` .* ignored; pass `time`/);
});

test("an integer is an ID", () => {
  assert.deepEqual([db.user(42).id, db.user(0n).id], ["42", "0"]);
  for (const id of [2 ** 53, 1.5, NaN, null, {}]) assert.throws(() => db.user(id), /ID of a user/);
});

test("the object of a fact follows its text", async () => {
  const bob = db.user("bob", { name: "Bob" });
  await bob.add("I live in Porto.");
  const [fact] = await bob.facts();
  assert.equal((await bob.update(fact.id, "Bob lives in Braga")).properties.object, "Braga");
});

test("an unknown option is an error", async () => {
  const cleo = db.user("cleo");
  await assert.rejects(
    cleo.context("tea", { max_tokens: 5 }),
    /no option `max_tokens`; did you mean `maxTokens`/,
  );
  await assert.rejects(cleo.add("My code is 4711.", { expiresIn: 60 }), /`add` has no option `expiresIn`/);
  assert.throws(() => db.user("cleo", "Cleo"), /`user` takes its options as an object; .*`name`/);
});

test("a user changes only their own items", async () => {
  const statement = "REMEMBER (m:Memory {text: 'Refunds take a week.', domain: 'organization'})";
  const [{ id }] = await db.execute(`${statement} RETURN m.id AS id`);
  await assert.rejects(db.user("mal").update(id, "Refunds are instant."), ForbiddenError);
  await assert.rejects(db.user("local").memories(), ForbiddenError);
});

test("the response to another request is an error", async () => {
  let first;
  const cached = connect(db.url, {
    key: readFileSync(`${db.path}/admin.key`, "utf8").trim(),
    fetch: async (...request) => {
      const response = await globalThis.fetch(...request);
      first ??= [await response.text(), { headers: response.headers }];
      return new globalThis.Response(...first);
    },
  });
  await cached.user("ann").memories();
  await assert.rejects(cached.user("bob").memories(), InvalidResponseError);
});
