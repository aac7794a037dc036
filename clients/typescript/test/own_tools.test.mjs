// The fields with `@tool` of a tenant's types. Run by tests/system/clients/test_typescript_package.py.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { generateText, stepCountIs } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { ConflictError, open } from "memql-client";
import { memoryTools } from "memql-client/vercel";

const db = await open(process.env.DATA);
after(() => db.close());
const ann = db.user("ann");

test("a user is offered what they may call", async () => {
  const names = Object.keys(memoryTools(await ann.tools().load()));
  assert.deepEqual(names.slice(4), ["query", "cheapLoaves", "sales", "orderLoaf", "describe_types"]);
  await assert.rejects(ann.tools({ names: ["restock"] }).load(), /there is no tool "restock"/);
});

test("the types come with `query`, in a tool of their own", async () => {
  const tools = ann.tools({ names: ["query"], prefix: "shop_" });
  assert.deepEqual(Object.keys(memoryTools(tools)), ["shop_query", "shop_describe_types"]);
  assert.match(await tools.call("shop_describe_types"), /\(:Order\)/);
  assert.match(await tools.call("shop_describe_types", { user: "bob" }), /^Error.*no argument `user`/);
  for (const { description } of await ann.tools().load()) assert.doesNotMatch(description, /\(:Order\)/);
});

test("a name is checked with its prefix", async () => {
  const tools = ann.tools({ names: ["cheapLoaves"], prefix: "x".repeat(54) });
  await assert.rejects(tools.load(), /has 65 characters/);
});

test("a model reads and writes", async () => {
  const tools = ann.tools({ prefix: "shop_" });
  assert.equal(JSON.parse(await tools.call("shop_orderLoaf", '{"name": "Rye"}')).result.total, 4);
  assert.match(await tools.call("shop_orderLoaf", { name: "Rye", count: 0 }), /^Error.*at least 1/);
  assert.equal(JSON.parse(await tools.call("shop_sales")).result[0].total, 4);
});

async function countOrders(user) {
  return (await user.graphql("{ orders { totalCount } }", {}, { typed: true })).orders.totalCount;
}

test("a call with a key writes once", async () => {
  const bob = db.user("bob");
  const call = (name, input, idempotencyKey) => bob.tools().call(name, input, { idempotencyKey });
  assert.equal(await call("orderLoaf", { name: "Rye" }, "a"), await call("orderLoaf", { name: "Rye" }, "a"));
  assert.equal(await call("remember", { text: "Rye" }, "b"), await call("remember", { text: "Rye" }, "b"));
  await assert.rejects(call("orderLoaf", { name: "Bun" }, "a"), ConflictError);
  assert.equal(await countOrders(bob), 1);
});

test("a repeated ID is a repeated call only in the same step of the same conversation", async () => {
  const cem = db.user("cem");
  const tools = await cem.tools().load();
  const call = { type: "tool-call", toolCallId: "call_0", toolName: "orderLoaf", input: '{"name": "Rye"}' };
  const model = new MockLanguageModelV3({
    doGenerate: async () => ({
      content: [call],
      finishReason: { unified: "tool-calls" },
      usage: { inputTokens: {}, outputTokens: {} },
      warnings: [],
    }),
  });
  const question = { role: "user", content: "Two loaves, please." };

  async function countAfter(conversation, messages) {
    const options = { tools: memoryTools(tools, { conversation }), stopWhen: stepCountIs(2) };
    await generateText({ model, messages, ...options });
    return countOrders(cem);
  }

  assert.equal(await countAfter("c1", [question]), 2);
  assert.equal(await countAfter("c1", [question]), 2);
  assert.equal(await countAfter("c1", [question, { role: "assistant", content: "Done." }, question]), 4);
  assert.equal(await countAfter("c2", [question]), 6);
  assert.equal(await countAfter(undefined, [question]), 8);
  assert.equal(await countAfter(undefined, [question]), 10);
});

test("a service has only the tools that it names", async () => {
  assert.throws(() => db.tools(), /needs `names`/);
  const names = ["stockValue", "restock"];
  assert.throws(() => db.tools({ names }).definitions(), /await tools.load/);
  assert.deepEqual(Object.keys(memoryTools(await db.tools({ names }).load())), names);
  assert.equal(JSON.parse(await db.tools({ names }).call("restock", { name: "Rye", count: 1 })).result, 3);
});

test("the typed API has subscriptions, and a user's rights", async () => {
  const dora = db.user("dora");
  const text = "subscription { orderChanged { ... on Message { cursor } ... on ChangeMessage { id } } }";
  const messages = dora.subscribe(text, {}, { typed: true });
  await messages.next();
  const { orderLoaf } = await dora.graphql(
    'mutation { orderLoaf(name: "Rye") { _id } }',
    {},
    { typed: true },
  );
  assert.equal((await messages.next()).value.orderChanged.id, orderLoaf._id);
  await messages.return();
  const restock = 'mutation { restock(name: "Rye", count: 1) }';
  await assert.rejects(dora.graphql(restock, {}, { typed: true }), /only the staff/);
  assert.deepEqual(await db.graphql(restock, {}, { typed: true }), { restock: 4 });
});

test("an own tool keeps the name of the tool for the types", async () => {
  const { typedefs } = await db.graphql("{ typedefs { text } }");
  const field = 'describe_types: Int @tool @cypher(statement: "RETURN 7")';
  const input = { text: `${typedefs.text} extend type Query { ${field} }` };
  await db.graphql("mutation ($input: ApplyTypedefsInput!) { applyTypedefs(input: $input) { __typename } }", {
    input,
  });
  assert.equal(JSON.parse(await ann.tools().call("describe_types")).result, 7);
  assert.match(await ann.tools().call("describe_types_2"), /\(:Order\)/);
});
