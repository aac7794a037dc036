/** An application of the TypeScript client: `node application.mjs URL [--partitioned]`, for a tenant without data.
 * The sentences are model-written. */

import { deepStrictEqual as equal, match, ok, rejects } from "node:assert";

import { ForbiddenError, InvalidInputError, NotFoundError, StatementError, connect } from "memql-client";
import type { Context, Grant, Item, Team, User } from "memql-client";

const warnings: string[] = [];
const db = connect(String(process.argv[2]), { onWarning: (message) => warnings.push(message) });
const ann: User = db.user("ann", { name: "Ann" });
const bob = db.user("bob");
const texts = (items: readonly { text: string }[]) => items.map(({ text }) => text);

const chat = [
  { role: "system", content: "Be brief." },
  { role: "user", content: "I am allergic to peanuts.", time: "2024-03-02T10:00:00Z" },
  { role: "assistant", content: "Noted." },
];
const added = await ann.add(chat, { conversation: "food", metadata: { project: "kiln" } });
equal([added.ids.length, added.knownCount, added.systemCount], [2, 0, 1]);
equal((await ann.add([...chat, "I live in Porto."], { conversation: "food" })).knownCount, 2);
const [conversation] = await ann.conversations();
equal(await conversation.messages(), [...chat.slice(1), { role: "user", content: "I live in Porto." }]);
equal(texts(await ann.facts()).sort(), ["Ann is allergic to peanuts", "Ann lives in Porto"]);
match((await ann.profile()).text, /Ann lives in Porto/);
const where = { "metadata.project": "kiln", role: "user" };
equal(texts(await ann.search("peanuts", { where, limit: 1 })), ["I am allergic to peanuts."]);

const scratch = ann.conversation("scratch");
equal((await scratch.append(["Hello.", "Hello."])).length, 2);
equal(await scratch.pop(), { role: "user", content: "Hello." });
await scratch.clear();
equal(await scratch.events(), []);

const gate: Item = await ann.remember("The gate is red.", { key: "gate", payload: [1], expires: { seconds: 3600 } });
equal((await ann.get({ key: "gate" }))?.payload, [1]);
const context: Context = await ann.context("Which colour is the gate?", { maxTokens: 500 });
match(`${context}`, /Ann is allergic to peanuts/);
await ann.rate(await context.answered("Red [1].", { model: "scripted" }), "helpful");
await ann.update(gate.id, "The gate is blue.", { reason: "painted" });
equal(texts(await ann.history(gate.id)), ["The gate is red.", "The gate is blue."]);
const [answer] = await ann.answers({ outdated: true });
equal([answer.text, answer.feedback, answer.sources[0].change], ["Red [1].", "helpful", "corrected"]);
await ann.forget({ key: "gate" });
equal(await ann.get(gate.id), null);
await rejects(ann.remember(""), InvalidInputError);

const ferry = await ann.remember("The ferry leaves at seven.");
await rejects(bob.forget(ferry.id), NotFoundError);
const grant: Grant = await ann.share({ recipient: "bob", ids: [ferry.id], name: "trip" });
equal((await bob.grants({ received: true }))[0].id, grant.id);
await bob.accept(grant.id);
equal((await bob.search("ferry"))[0].item.sharedBy, "ann");
await bob.block("ann");
equal(await bob.blocked(), ["ann"]);
await bob.unblock("ann");
await ann.revoke(grant.id);
equal(texts(await bob.search("ferry")), []);
ok((await ann.erase(ferry.id)).ids.includes(ferry.id));

// With partitions, an administrator's MemQL has to name a user or a partition.
if (!process.argv.includes("--partitioned")) {
  const query = "MATCH (g:Goal) RETURN g.title AS title";
  for await (const { rows } of db.live(query)) {
    if (rows.length > 0) break;
    await db.execute("REMEMBER (g:Goal {title: $title})", { title: "Repair the boat" });
  }
  equal([...(await db.query<{ title: string }>(query))], [{ title: "Repair the boat" }]);
  await rejects(db.query("MATCH ("), StatementError);
  equal(await db.graphql("{ goals { totalCount } }"), { goals: { totalCount: 1 } });
}
equal((await db.analytics()).totals.answers, 1);
ok((await db.retentionTemplates()).some(({ name }) => name === "inactive"));
const preview = await db.previewRetention({ template: "inactive", days: 180 });
equal((await db.addRetentionRule("idle", preview)).kind, "RetentionRule");

equal((await db.putDocument("refunds", "A refund takes a week.", { domain: "organization" })).added, 1);
equal((await ann.documents())[0].key, "refunds");
equal((await db.removeDocument("refunds", { domain: "organization" })).removed, 1);

const at = new Date("2026-05-04T10:00:00Z");
for (const sum of [4, 5]) await ann.execute("MERGE (s:Sale {at: $at}) SET s.sum = $sum", { at, sum });
for (const condition of ["s.at = $at", "s.at <= $at", "s.at IN [$at]", "datetime(s.at) = datetime($at)"]) {
  equal([...(await ann.query(`MATCH (s:Sale) WHERE ${condition} RETURN s.sum AS sum`, { at }))], [{ sum: 5 }]);
}

const dora = db.user("dora", { timeZone: "Europe/Lisbon" });
await dora.add(["I need to renew my passport.", "I spent £12 on lunch."]);
const [task] = await dora.tasks();
equal((await dora.finishTask(task.id)).status, "done");
equal((await dora.reopenTask(task.id)).status, "open");
equal((await dora.amounts())[0].value, 12);
equal([await dora.goals(), await dora.threads()], [[], []]);

const team: Team = db.team("support");
const hana = db.user("hana");
equal(await team.add("hana", "ivo"), ["hana", "ivo"]);
equal(await team.remove("ivo"), ["ivo"]);
equal(await team.members(), ["hana"]);
await db.putDocument("goodwill", "Support may refund up to 50 euros.", { team: "support" });
const note = await db.remember("The spare keys are in the blue drawer.", { team: "support" });
equal((await hana.documents())[0].key, "goodwill");
equal((await hana.get(note.id))?.caption, "The spare keys are in the blue drawer.");
equal([await bob.documents(), await bob.get(note.id)], [[], null]);
equal((await db.removeDocument("goodwill", { team: "support" })).removed, 1);

const types = `
  type Booking @node @access(create: STAFF, update: STAFF, delete: STAFF) { euros: Int! }
  type Mutation {
    "Book a bike for the user."
    bookBike(days: Int!): Booking!
      @tool
      @access(call: USER, writeAs: STAFF)
      @cypher(statement: "CREATE (n:Booking {euros: 30 * $days}) RETURN n")
  }`;
await db.graphql("mutation ($types: String!) { applyTypedefs(input: {text: $types}) { __typename } }", { types });
const finn = db.user("finn");
match(String((await finn.query("EXPLAIN MATCH (b:Booking) RETURN b.euros")).plan), /Booking/);
await rejects(finn.execute("CREATE (:Booking {euros: 0})"), ForbiddenError);
const tools = await finn.tools().load();
ok([...tools].some(({ name }) => name === "bookBike"));
const output = await tools.call("bookBike", { days: 2 }, { idempotencyKey: "1/0" });
equal(JSON.parse(output).result.euros, 60);
equal(await tools.call("bookBike", { days: 2 }, { idempotencyKey: "1/0" }), output);
const [booking] = (await finn.erase()).retained;
ok((await db.eraseUser("finn")).ids.includes(booking));

const createCall = (id: string, input: object, result: object) => [
  { role: "assistant", tool_calls: [{ id, type: "function", function: { name: "refund", arguments: JSON.stringify(input) } }] },
  { role: "tool", tool_call_id: id, content: JSON.stringify(result) },
];
const gus = db.user("gus");
const error = { error: "A reason is required." };
await db.setCallSettings({ unreadTools: ["get_payslip"] });
equal((await db.callSettings()).unreadTools, ["get_payslip"]);
await gus.add([
  { role: "user", content: "Please refund order A-1742." },
  ...createCall("1", { order: "A-1742" }, error),
  ...createCall("2", { order: "A-1742", reason: "damaged" }, { euros: 27 }),
]);
match((await gus.conversation("default").recap()).text, /A-1742/);
match((await gus.lessons("refund", { order: "B-2210" }, error)).text, /damaged/);

await ann.erase();
equal(await ann.memories(), []);

await db.putDocument("rules", "Dogs wait on the terrace.", { domain: "organization", always: true });
match((await gus.context("Hello!")).text, /Dogs wait on the terrace/);
equal(warnings.filter((message) => message.includes("option")), []);
await db.close();
console.log("done");
