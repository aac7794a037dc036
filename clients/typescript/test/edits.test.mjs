// Messages that are edited, tried again or taken back. tests/system/clients/test_typescript_package.py runs this.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { open } from "memql-client";

const db = await open();
after(() => db.close());

const say = (content, fields = {}) => ({ role: "user", content, ...fields });
const reply = (content, fields = {}) => ({ role: "assistant", content, ...fields });
const createUser = (id) => db.user(id, { name: "Ada" });
const listTexts = async (items) => (await items).map(({ text }) => text);

test("an edit replaces the message with its ID, and the answer to it", async () => {
  const ada = createUser("edit");
  for (const nut of ["pecans", "peanuts"])
    await ada.add([say(`I am allergic to ${nut}.`, { id: "m1" }), reply(`No ${nut} for you.`)]);
  assert.deepEqual(await listTexts(ada.facts()), ["Ada is allergic to peanuts"]);
  assert.deepEqual(await listTexts(ada.conversation().events()), [
    "I am allergic to peanuts.",
    "No peanuts for you.",
  ]);
});

test("an ID that several messages have edits nothing", async () => {
  const ada = createUser("placeholder");
  for (const text of ["I like tea.", "I like jazz."]) await ada.add(say(text, { id: "__fake_id__" }));
  await ada.add([say("I like rain.", { id: "1" }), say("I like snow.", { id: "1" })]);
  assert.equal((await ada.conversation().events()).length, 4);
});

test("a regenerated answer replaces the discarded one", async () => {
  const ada = createUser("regenerate");
  await ada.add([say("Which hotel?"), reply("I recommend the Astoria.")]);
  await ada.add([say("Which hotel?"), reply("I recommend the Miramar."), say("Book it.")]);
  const { text } = await ada.context("Which hotel did you recommend?");
  assert.deepEqual([text.includes("Miramar"), text.includes("Astoria")], [true, false]);
});

test("a history without the calls of tools discards nothing", async () => {
  const ada = createUser("tools");
  const call = reply("", { tool_calls: [{ id: "call_1" }] });
  const result = { role: "tool", content: "Astoria", tool_call_id: "call_1" };
  const { ids } = await ada.add([say("Which hotel?"), call, result, reply("The Astoria.")]);
  await ada.add([say("Which hotel?"), reply("The Astoria."), say("Book it.")]);
  assert.deepEqual(
    (await ada.conversation().events()).slice(0, 4).map(({ id }) => id),
    ids,
  );
});

test("a retry after pop is recorded", async () => {
  const ada = createUser("retry");
  await ada.add([say("I have asthma."), reply("OK.")]);
  await ada.conversation().pop();
  await ada.conversation().pop();
  await ada.add([say("I have asthma."), reply("Noted.")]);
  assert.deepEqual(await listTexts(ada.conversation().events()), ["I have asthma.", "Noted."]);
  assert.deepEqual(await listTexts(ada.facts()), ["Ada has asthma"]);
});

test("a correction stays with what it corrects", async () => {
  const ada = createUser("father");
  await ada.add([say("I have diabetes."), reply("Noted."), say("Sorry, that was about my father, not me.")]);
  assert.match((await ada.context("Plan my Saturday")).text, /diabetes[^]*about my father/);
});

test("a context that comes back is not learned again", async () => {
  const ada = createUser("echo");
  for (const text of ["I live in Porto.", "I moved to Lisbon.", "Any cafe near me?"])
    await ada.add(`${(await ada.context("Where do I live?")).text}\n\n${text}`);
  assert.deepEqual((await listTexts(ada.facts())).sort(), ["Ada lives in Lisbon", "Ada moved to Lisbon"]);
});

test("a plea to forget hides its matter", async () => {
  const ada = createUser("plea");
  await ada.add("Don't remember this: I have diabetes.");
  assert.equal((await ada.context("Plan my Saturday")).text, "");
});

test("forgetting by hand can take the echoes along", async () => {
  const ada = createUser("echoes");
  await ada.add([
    say("I owe 8k on a credit card."),
    reply("8k on a credit card is costly."),
    say("I play chess."),
  ]);
  const [memory] = await ada.memories();
  await ada.forget(memory.id, { echoes: true });
  assert.deepEqual(await listTexts(ada.memories()), ["I play chess."]);
});

test("another chat that begins alike replaces no answer", async () => {
  const ada = createUser("tickets");
  for (const ticket of [1, 2])
    await ada.add([say("Sum it up."), reply(`Pump ${ticket} leaks.`)], { metadata: { ticket } });
  assert.equal((await ada.conversation().events()).length, 4);
});

test("messages and conversations are kept out of memory", async () => {
  const ada = createUser("transcript");
  await ada.add(say("I have gout.", { consolidate: false }));
  await ada.add(reply("Gout can be treated."));
  await ada.add("I have asthma.", { consolidate: false });
  await ada.conversation("private").setConsolidation(false);
  await ada.conversation("private").append("I have eczema.");
  await ada.add("I keep bees.");
  assert.deepEqual(await listTexts(ada.memories()), ["I keep bees."]);
  await assert.rejects(ada.add(say("Hi", { consolidate: "false" })), /messages\[0\].consolidate/);
});

test("fiction is recalled only within itself", async () => {
  const ada = createUser("fiction");
  await ada.add("I live in Silverwood.", { conversation: "quest" });
  await ada.conversation("quest").setFiction();
  assert.deepEqual(await ada.facts(), []);
  assert.doesNotMatch((await ada.context("Where do I live?")).text, /Silverwood/);
  assert.match((await ada.context("Where do I live?", { conversation: "quest" })).text, /Silverwood/);
});

test("a recap has the calls of its conversation, and an answer can cite them", async () => {
  const ada = createUser("recap");
  const call = { id: "c1", type: "function", function: { name: "refund", arguments: '{"order": "A-17"}' } };
  const result = { role: "tool", tool_call_id: "c1", content: '{"amount": 40}' };
  const chat = ada.conversation("shop");
  assert.equal((await chat.recap()).text, "");

  await chat.add([say("Please refund the kettle."), reply(null, { tool_calls: [call] }), result]);
  const recap = await chat.recap("", { maxTokens: 300 });
  assert.match(recap.text, /\[S2\] refund\(order=A-17\) → amount=40/);
  assert.match(await recap.answered("You got 40 back [S2]."), /^ans_/);
});

test("what is not read gets a warning, and stops a deletion", async (context) => {
  const [ada, warn] = [createUser("unread"), context.mock.method(console, "warn", () => {})];
  const { ids } = await ada.add(say([{ type: "pdf_url", pdf_url: "a" }], { expires: 1 }));
  assert.match(warn.mock.calls.map((call) => call.arguments).join(), /`expires`.*`pdf_url`/);
  await assert.rejects(ada.conversation().clear({ before: ids[0] }), TypeError);
  await assert.rejects(ada.forget(ids[0], { dryRun: true }), /dryRun/);
  assert.equal((await ada.conversation().events()).length, 1);
});
