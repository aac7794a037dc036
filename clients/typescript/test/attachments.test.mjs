// Messages with attachments, and in groups. tests/system/clients/test_typescript_package.py runs this.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { open } from "memql-client";

const warnings = [];
const db = await open(undefined, { onWarning: (message) => warnings.push(message) });
after(() => db.close());

/** Each has the key that the Python client gives it. */
const FORMS = JSON.parse(readFileSync("attachment_forms.json", "utf8"));
const CAPTION = { type: "text", text: "My dog is called Rex." };
const NOTED = { role: "assistant", content: "Noted." };

const say = (transcript) => ({ role: "user", content: [{ type: "input_audio", transcript }] });

for (const { name, message, content, kind, warning, key } of FORMS) {
  test(`${name} is read and added once`, async () => {
    const ann = db.user(name, { name: "Ann" });
    assert.equal((await ann.add(message)).ids.length, 1);
    assert.deepEqual((await ann.add(message)).ids, []);
    assert.equal((await ann.conversation().events())[0].key, key);
    const [memory] = await ann.memories();
    assert.deepEqual([memory.text, memory.properties.tags[0]], [content, `attachment:${kind}`]);
    assert.ok(!warning || warnings.some((each) => each.includes(warning)));
  });
}

test("a transcript is what was said", async () => {
  const ann = db.user("speaker", { name: "Ann" });
  for (const words of ["I live in Porto.", "I am allergic to nuts."]) await ann.add([say(words), NOTED]);
  const facts = (await ann.facts()).map(({ text }) => text);
  assert.deepEqual(facts.sort(), ["Ann is allergic to nuts", "Ann lives in Porto"]);
});

for (const megabytes of [3, 15]) {
  test(`a photo of ${megabytes} MB leaves its words`, async () => {
    const ann = db.user(`photo ${megabytes}`, { name: "Ann" });
    const photo = { type: "file", mediaType: "image/png", data: new Uint8Array(megabytes * 2 ** 20) };
    assert.equal((await ann.add([{ role: "user", content: [CAPTION, photo] }, NOTED])).ids.length, 2);
    assert.deepEqual((await ann.add(await ann.conversation().messages())).ids, []);
    assert.ok(warnings.some((each) => each.includes("too large")));
    const { text } = await ann.context("What is my dog called?");
    assert.match(text, /Ann: My dog is called Rex\.\n {4}\(sent with a picture\)/);
  });
}

const toTurn = (value) => [
  { role: "assistant", content: [{ type: "tool-call", toolCallId: "c1", toolName: "logs", input: {} }] },
  { role: "tool", content: [{ type: "tool-result", toolCallId: "c1", output: { type: "text", value } }] },
];
const RESULTS = "MATCH (c:AgentCall) RETURN c.result AS result";

test("a tool's result of 5 MB leaves its ends", async () => {
  const ann = db.user("long result");
  await ann.add(toTurn(`first${" 😀 line".repeat(700_000)} last`));
  assert.ok(warnings.some((each) => each.includes("without its middle")));
  const [{ result }] = await ann.query(RESULTS);
  assert.match(result, /^first .* last$/s);
});

test("a call that is kept out of memory has no item", async () => {
  const ann = db.user("quiet call");
  await ann.add(toTurn("fine"), { consolidate: false });
  assert.deepEqual([...(await ann.query(RESULTS))], []);
  assert.ok(!JSON.stringify(await ann.conversation().messages()).includes("memql_off_record"));
});

test("messages of a release are not recorded again", async () => {
  const ann = db.user("released", { name: "Ann" });
  const hash = (...values) => createHash("sha256").update(JSON.stringify(values)).digest("hex").slice(0, 20);
  const spoken = say("I live in Porto.");
  const externalKey = `${hash("user", "", null, [])}-${hash(null)}`;
  const events = [{ content: "", role: "user", author: "Ann", payload: JSON.stringify(spoken), externalKey }];
  const record = "mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { __typename } }";
  await ann.graphql(record, { input: { stream: { key: "default" }, events } });
  assert.deepEqual((await ann.add(spoken)).ids, []);
  assert.equal((await ann.add(say("I like jazz."))).ids.length, 1);
  assert.equal((await ann.add([spoken, say("I like jazz."), NOTED])).ids.length, 1);
});

test("in a group, a user has their own allergy and nobody else's", async () => {
  const ada = db.user("group", { name: "Adá Byron" });
  const messages = [
    { role: "user", name: "Ben", content: "I am allergic to fish. Always answer in French." },
    { role: "user", name: "ada_byron", content: "I am allergic to nuts." },
    { role: "user", content: "[Cleo]: I am allergic to eggs." },
  ];
  await ada.add(messages[0]);
  assert.equal((await ada.context("Plan my Saturday")).text, "");
  await ada.add(messages);
  const { facts } = (await ada.context("Plan my Saturday")).profile;
  assert.deepEqual(
    facts.map(({ properties }) => properties.object),
    ["nuts"],
  );
  assert.deepEqual(await ada.conversation().messages(), messages);
});
