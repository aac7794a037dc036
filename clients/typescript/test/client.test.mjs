// The packed client against a real server. tests/system/clients/test_typescript_package.py runs this.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { after, test } from "node:test";

import { generateText, simulateReadableStream, stepCountIs, streamText, tool, wrapLanguageModel } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import {
  AuthenticationError,
  InvalidInputError,
  RequirementError,
  StatementError,
  connect,
  open,
} from "memql-client";
import { memoryMiddleware } from "memql-client/vercel";
import { z } from "zod";

const warnings = [];
const db = await open(process.env.DATA, {
  onWarning: (message) => warnings.push(message),
});
after(() => db.close());

const CHAT = JSON.parse(process.env.CHAT);
const texts = (items) => items.map(({ text }) => text);

test("messages that the Python client has added are known", async () => {
  const added = await db.user("python", { name: "Ann" }).add([...CHAT, "And no sesame."]);
  assert.deepEqual([added.ids.length, added.knownCount, added.systemCount], [1, CHAT.length - 1, 1]);
});

test("tasks, goals, amounts and threads are listed with their sentences", async () => {
  const tess = db.user("tess", { name: "Tess" });
  const talk = '"Seed Packets on Library Shelves"';
  const month = [
    "I need to buy a dog crate.",
    "I need to renew my passport by 10 July.",
    "My budget for coffee is £20 a week.",
    "I spent £4.20 on coffee this morning.",
    "Lunch cost me £12 today.",
    `I have a new talk, ${talk}. It lasts twenty minutes, opens with the story of our first seed swap, and explains how readers borrow beans, peas and tomatoes.`,
    `Back to the talk ${talk}. Change its length to fifteen minutes.`,
  ];
  for (const [index, content] of month.entries()) {
    const day = `2026-06-0${index + 1}`;
    await tess.add([{ role: "user", content, time: `${day}T09:00:00Z` }], { conversation: day });
  }
  const titles = (items) => items.map(({ title }) => title);
  const [passport] = await tess.tasks();
  assert.deepEqual(titles(await tess.tasks()), ["Renew my passport", "Buy a dog crate"]);
  assert.equal((await tess.finishTask(passport.id)).status, "done");
  assert.deepEqual(titles(await tess.tasks({ status: "done" })), ["Renew my passport"]);
  assert.equal((await tess.tasks({ status: null })).length, 2);
  assert.deepEqual(await tess.reopenTask(passport.id), passport);
  assert.deepEqual((await tess.goals())[0].periods, [
    { firstDay: "2026-06-01", lastDay: "2026-06-07", total: 4.2, unit: "GBP", count: 1 },
  ]);
  const values = async (options) => (await tess.amounts(options)).map(({ value }) => value);
  assert.deepEqual(
    [await values(), await values({ tag: "coffee" }), await values({ since: "2026-06-05" })],
    [[12, 4.2], [4.2], [12]],
  );
  assert.deepEqual(texts((await tess.threads())[0].sentences), month.slice(5));
  assert.equal((await tess.context("How much have I spent on coffee?")).hasComputedLines, true);
});

test("a context has what was just added, for its user alone", async () => {
  const ann = db.user("änn", { name: "Ann" });
  await ann.add(CHAT, { conversation: "c1", metadata: { project: "kiln" } });
  const context = await ann.context("Can I eat peanuts?");
  assert.match(`${context}`, /^Profile of Ann/);
  assert.deepEqual(texts(context.hits[0].facts), ["Ann is allergic to peanuts"]);
  assert.deepEqual(texts((await ann.profile()).facts), ["Ann is allergic to peanuts"]);
  assert.equal(context.hits[0].sources[0].conversation, "c1");
  assert.deepEqual(await ann.conversation("c1").messages(), CHAT.slice(1));
  assert.equal(
    (
      await ann.search("peanuts", {
        where: { "metadata.project": ["kiln"], role: "user" },
      })
    ).length,
    1,
  );
  assert.deepEqual(await ann.search("peanuts", { where: { metadata: { project: "loom" } } }), []);
  assert.deepEqual(await ann.facts({ where: { conversation: "unknown" } }), []);
  await assert.rejects(ann.search("peanuts", { where: { "metadata.project": undefined } }), TypeError);
  assert.equal((await db.user("bob").context("peanuts")).text, "");
  assert.deepEqual(warnings, []);
});

test("a missing embedder is warned of once", async (t) => {
  const messages = [];
  const settings = { embedder: "none", fact_extractor: "rules" };
  const bare = await open(undefined, { settings, onWarning: (message) => messages.push(message) });
  t.after(() => bare.close());
  await bare.user("ann").search("tea");
  await bare.user("ann").context("tea");
  assert.equal(messages.length, 1);
  assert.match(messages[0], /embedder install/);
});

test("a conversation is shared until it is revoked", async () => {
  const [owner, guest] = [db.user("owner"), db.user("guest")];
  await owner.add("The boiler was serviced in March.", {
    conversation: "house",
  });
  const grant = await owner.share({
    recipient: "guest",
    conversation: "house",
    expires: { seconds: 600 },
  });
  assert.deepEqual(await guest.search("boiler"), []);
  await guest.accept(grant.id);
  assert.deepEqual(await guest.grants({ received: true }), [grant]);
  assert.equal((await guest.search("boiler"))[0].item.sharedBy, "owner");
  await guest.block("owner");
  assert.deepEqual([await guest.blocked(), await guest.grants()], [["owner"], []]);
  await guest.unblock("owner");
  assert.equal((await guest.grants())[0].pending, false);
  await owner.revoke(grant.id);
  assert.deepEqual(await guest.search("boiler"), []);
});

test("a document has versions", async () => {
  const user = db.user("documents");
  await user.putDocument("care", "# Care\n\nOil the chain.\n\nDry the saddle.");
  const file = new globalThis.File(["# Care\n\nWax the chain.\n\nDry the saddle."], "care.md");
  const { added, kept, removed } = await user.putDocument("care", file);
  assert.deepEqual([added, kept, removed], [1, 1, 1]);
  const [document] = await user.documents({ domain: "user" });
  assert.deepEqual([document.title, document.version, document.source], ["Care", 2, "care.md"]);
  assert.equal((await user.removeDocument("care")).removed, 2);
  await assert.rejects(user.remember("All is free.", { domain: "organization" }), /private/);
});

test("an answer follows its context", async () => {
  const user = db.user("answers");
  const seat = await user.remember("Prefers the window");
  const id = await (await user.context("window?")).answered("The window [1].", { conversation: "trip" });
  await user.rate(id, "wrong");
  await user.update(seat.id, "Prefers the aisle");
  const own = await user.recordAnswer("The aisle [1].", [await user.get(seat.id)]);
  const [answer] = await user.answers({ outdated: true });
  assert.deepEqual(
    [answer.id, answer.question, answer.feedback, answer.isOutdated],
    [id, "window?", "wrong", true],
  );
  assert.deepEqual([answer.sources[0].item.text, answer.sources[0].change], [seat.text, "corrected"]);
  assert.deepEqual(
    (await user.answers({ reliedOn: seat.id })).map((each) => each.id),
    [own, id],
  );
  await assert.rejects(user.ask("Which seat?"), InvalidInputError);
});

test("answers come newest first, also over several pages", async () => {
  const user = db.user("many-answers");
  const ids = [];
  for (let number = 1; number <= 25; number++) ids.unshift(await user.recordAnswer(`Answer ${number}.`, []));
  const listIds = async (options) => (await user.answers(options)).map((answer) => answer.id);
  assert.deepEqual(await listIds(), ids);
  assert.deepEqual(await listIds({ limit: 22 }), ids.slice(0, 22));
});

test("only what is new is added", async () => {
  const user = db.user("turns");
  for (const words of ["a b", "a b c d", "c d e", "a b c D", "a"]) await user.add(words.split(" "));
  await user.add([{ role: "user", content: "a", extra: 1 }, "b"], {
    metadata: { attempt: 2 },
  });
  assert.equal(texts(await user.conversation().events()).join(" "), "a b c d e D a b");

  const chat = user.conversation("ids");
  const answer = (id) => ({ role: "assistant", content: "yes", id });
  for (const messages of [["a", answer("1")], [answer("2")], ["a", answer(), answer(), "b"]])
    await chat.add(messages);
  assert.equal(texts(await chat.events()).join(" "), "a yes yes b");
});

test("a transcript is exact, however long", async () => {
  const chat = db.user("transcript").conversation("c1");
  assert.deepEqual([await chat.messages(), await chat.pop()], [[], null]);
  const messages = Array.from({ length: 1050 }, (_, index) => ({
    role: "tool",
    content: `line ${index % 2}`,
  }));
  await chat.append(messages);
  assert.deepEqual(await chat.pop(), messages.pop());
  assert.deepEqual([await chat.messages(), await chat.messages(250)], [messages, messages.slice(-250)]);
  await chat.clear();
  assert.deepEqual(await db.user("transcript").conversations(), []);
});

test("memories are replaced, corrected, forgotten and erased", async () => {
  const user = db.user("seats");
  const { id } = await user.remember("window", {
    key: "seat",
    payload: { row: "\ud83d" },
  });
  assert.deepEqual((await user.get({ key: "seat" })).payload, {
    row: "\ud83d",
  });
  await user.remember("aisle", { key: "seat", expires: { seconds: 3600 } });
  await user.update(id, "last row", { reason: "she said so" });
  assert.deepEqual(texts(await user.history(id)), ["window", "aisle", "last row"]);
  await user.forget({ key: "seat" });
  assert.equal(await user.get(id), null);
  await user.execute("UNWIND range(1, $count) AS n REMEMBER (:Memory {text: toString(n)})", { count: 230 });
  assert.equal((await user.memories()).length, 230);
  await assert.rejects(user.erase(undefined));
  assert.equal((await user.memories({ limit: 210 })).length, 210);
  assert.ok((await user.erase()).isPurged);
  assert.deepEqual([await user.memories(), await user.get({ key: "seat" })], [[], null]);
});

test("a live query yields the current rows", async () => {
  const user = db.user("live");
  const { id } = await user.remember("b");
  const changes = user.live("MATCH (m:Memory) RETURN m.text AS text ORDER BY text");
  assert.deepEqual((await changes.next()).value.added, [{ text: "b" }]);
  await user.remember("a");
  assert.deepEqual(texts((await changes.next()).value.rows), ["a", "b"]);
  await user.forget(id);
  assert.deepEqual((await changes.next()).value, {
    rows: [{ text: "a" }],
    added: [],
    changed: [],
    removed: [{ text: "b" }],
  });
  await changes.return();
  assert.deepEqual(await user.graphql("{ memories { totalCount } }"), {
    memories: { totalCount: 1 },
  });
});

test("errors are those of the generated clients", async () => {
  await assert.rejects(db.user("ann").remember(""), InvalidInputError);
  await assert.rejects(db.query("MATCH (m:Memory) RETURN m.txet"), StatementError);
  const isRefusal = (error) => error instanceof RequirementError && error.message === "Sold out";
  await assert.rejects(db.query("REQUIRE false ELSE 'Sold out' RETURN 1"), isRefusal);
  await assert.rejects(connect(db.url).user("ann").memories(), AuthenticationError);
  assert.throws(() => db.user(undefined), TypeError);
  await assert.rejects(open(undefined, { program: ["no-such-program"] }), {
    code: "SERVER_MISSING",
  });
  await assert.rejects(open(undefined, { settings: { embeder: "none" } }), /embeder[^]*SERVER_NOT_STARTED/);
});

test("a killed server is replaced, and a temporary directory is removed", async () => {
  const temporary = await open();
  await temporary.user("ann").remember("before");
  process.kill(JSON.parse(readFileSync(`${temporary.path}/lock`)).pid, "SIGKILL");
  assert.deepEqual(texts(await temporary.user("ann").memories()), ["before"]);
  await temporary.close();
  assert.equal(existsSync(temporary.path), false);
});

/** Returns a model that calls a tool, and answers when it has the result. */
function createModel() {
  const usage = { inputTokens: {}, outputTokens: {} };
  const respond = ({ prompt }) =>
    prompt.at(-1).role === "tool"
      ? [{ type: "text", text: "Try the lentils." }, "stop"]
      : [
          {
            type: "tool-call",
            toolCallId: `call-${prompt.length}`,
            toolName: "pantry",
            input: "{}",
          },
          "tool-calls",
        ];
  return new MockLanguageModelV3({
    async doGenerate(options) {
      const [part, unified] = respond(options);
      return {
        content: [part],
        finishReason: { unified },
        usage,
        warnings: [],
      };
    },
    async doStream(options) {
      const [part, unified] = respond(options);
      const deltas = part.text?.split(/(?= )/).map((delta) => ({ type: "text-delta", id: "1", delta }));
      const parts = deltas
        ? [{ type: "text-start", id: "1" }, ...deltas, { type: "text-end", id: "1" }]
        : [part];
      return {
        stream: simulateReadableStream({
          chunks: [...parts, { type: "finish", finishReason: { unified }, usage }],
        }),
      };
    },
  });
}

for (const [name, run] of Object.entries({ generateText, streamText })) {
  test(`${name}: the model of a second conversation knows the first`, async () => {
    async function ask(user, conversation, messages) {
      const base = createModel();
      const model = wrapLanguageModel({
        model: base,
        middleware: memoryMiddleware(user, { conversation, placement: "system" }),
      });
      const tools = {
        pantry: tool({
          inputSchema: z.object({}),
          execute: async () => "I live in a pantry",
        }),
      };
      const result = await run({
        model,
        system: "You cook.",
        messages,
        tools,
        stopWhen: stepCountIs(3),
      });
      assert.equal(await result.text, "Try the lentils.");
      const prompts = [...base.doGenerateCalls, ...base.doStreamCalls].map(({ prompt }) => prompt);
      const instructions = prompts.map((prompt) =>
        prompt.filter(({ role }) => role === "system").map((each) => each.content),
      );
      return {
        instructions,
        history: [...messages, ...((await result.responseMessages) ?? (await result.response).messages)],
      };
    }

    const ann = db.user(name, { name: "Ann" });
    const first = await ask(ann, "c1", [{ role: "user", content: "I am allergic to peanuts." }]);
    assert.deepEqual(first.instructions, [["You cook."], ["You cook."]]);
    await ask(ann, "c1", [...first.history, { role: "user", content: "Anything else?" }]);
    const roles = (await ann.conversation("c1").events()).map(({ role }) => role).join(" ");
    assert.equal(roles, "user assistant tool assistant user assistant tool assistant");

    const question = [{ role: "user", content: "What should I cook?" }];
    const [step, laterStep] = (await ask(ann, "c2", question)).instructions;
    assert.equal(step.length, 1, "many open models refuse a second system message");
    assert.match(step[0], /^You cook\.\n\n.*Ann is allergic to peanuts/s);
    assert.deepEqual(laterStep, step);
    const providerOptions = { anthropic: { cacheControl: { type: "ephemeral" } } };
    const cached = { role: "system", content: "You cook.", providerOptions };
    const params = { prompt: [cached, ...question] };
    const { prompt } = await memoryMiddleware(ann, { placement: "system" }).transformParams({ params });
    assert.deepEqual([prompt[0], prompt[1].role], [cached, "system"]);
    const answers = (await ann.answers()).filter(({ conversation }) => conversation === "c2");
    assert.deepEqual(texts(answers), ["Try the lentils."]);
    assert.match(texts(answers[0].sources.map(({ item }) => item)).join(), /allergic to peanuts/);
    assert.doesNotMatch(JSON.stringify(await ann.conversation("c2").messages()), /peanuts/);
    assert.doesNotMatch(texts(await ann.memories()).join(), /pantry/);
    assert.deepEqual((await ask(db.user(`other ${name}`), "c2", question)).instructions[0], ["You cook."]);
  });
}

test("analytics count what was just added and searched", async () => {
  const kim = db.user("kim-analytics", { name: "Kim" });
  await kim.add("I am allergic to peanuts.", { conversation: "c1" });
  await kim.search("zeppelin", { where: { author: "nobody" } });
  const figures = await kim.analytics({ interval: "day", utcOffset: 19800, by: "recordedAt" });
  assert.deepEqual([figures.totals.memories, figures.totals.emptySearches, figures.interval], [1, 1, "day"]);
  assert.match(figures.series[0].start, /T18:30:00/);
  assert.equal(figures.conversations[0].stream.key, "c1");
  await assert.rejects(kim.analytics({ utcOffset: 1 }), InvalidInputError);
});

test("the settings for calls are read and changed", async () => {
  assert.deepEqual(await db.callSettings(), { read: true, unreadTools: [] });
  await db.setCallSettings({ unreadTools: ["get_salary"] });
  assert.deepEqual(await db.callSettings(), { read: true, unreadTools: ["get_salary"] });
  await assert.rejects(db.setCallSettings({ unreadTools: [""] }), InvalidInputError);
  await db.setCallSettings({ read: true, unreadTools: [] });
});

test("a ready retention rule is previewed and added", async () => {
  const old = "REMEMBER (:Memory {text: 'It rained'}) VALID datetime('1950-01-01T00:00:00Z')";
  await db.user("kim-retention").execute(old);
  const names = (await db.retentionTemplates()).map(({ name }) => name);
  assert.deepEqual(names, ["old", "unimportant", "inactive", "trivial", "chats", "calls"]);
  const preview = await db.previewRetention({ template: "old", days: 25000, allOwners: true });
  assert.deepEqual([preview.count, texts(preview.items)], [1, ["It rained"]]);
  const { properties } = await db.addRetentionRule("old", preview);
  assert.deepEqual([properties.query, properties.all_owners], [preview.query, true]);
  await assert.rejects(db.previewRetention({ template: "olde" }), InvalidInputError);
  await assert.rejects(db.previewRetention({ template: "old", days: NaN }), TypeError);
});

test("a context takes the time and the last turns, and explains itself", async () => {
  const user = db.user("potter");
  const now = new Date("2031-03-04T09:00:00Z");
  assert.equal((await user.context("kiln", { now })).text, "");
  const { id } = await user.remember("The kiln fires at 1240 degrees");
  const recentTurns = [{ role: "user", content: "Is the kiln on?" }];
  const context = await user.context("And why?", { now, recentTurns, expected: [id, { key: "none" }] });
  assert.match(context.text, /2031-03-04/);
  assert.deepEqual([context.lines[0].id, context.lines[0].reason], [id, "match"]);
  const [present, { advice, ...missing }] = context.expected;
  assert.deepEqual(present, { label: "1", reason: null, step: null, advice: null });
  assert.deepEqual(missing, { label: null, reason: "not_found", step: "not_found" });
  assert.match(advice, /no such item/);
  await context.answered("For stoneware.");
  assert.equal((await user.answers())[0].citesNothing, true);

  const params = {
    prompt: [...recentTurns, { role: "user", content: [{ type: "text", text: "And why?" }] }],
  };
  const { prompt } = await memoryMiddleware(user, { cite: true }).transformParams({ params });
  assert.match(prompt[1].content[0].text, /cite its label.*1240.*<\/recalled_memory>/s);
});

test("a search and a context ask for arbitration, and answer without a model", async () => {
  const roofer = db.user("roofer");
  await roofer.remember("The roof is tin.");
  const options = { arbitrate: true };
  for (const { notices } of [await roofer.search("roof", options), await roofer.context("roof", options)])
    assert.match(notices.join(), /not arbitrated/);
});
