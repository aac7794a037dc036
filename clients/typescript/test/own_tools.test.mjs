// The fields with `@tool` of a tenant's types. Run by tests/system/clients/test_typescript_package.py.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { open } from "memql-client";
import { memoryTools } from "memql-client/vercel";

const db = await open(process.env.DATA);
after(() => db.close());
const ann = db.user("ann");

test("a user is offered what they may call", async () => {
  const names = Object.keys(memoryTools(await ann.tools().load()));
  assert.deepEqual(names.slice(4), ["query", "cheapLoaves", "sales", "orderLoaf"]);
  await assert.rejects(ann.tools({ names: ["restock"] }).load(), /there is no tool "restock"/);
});

test("a model reads and writes", async () => {
  const tools = ann.tools({ prefix: "shop_" });
  assert.equal(JSON.parse(await tools.call("shop_orderLoaf", '{"name": "Rye"}')).result.total, 4);
  assert.match(await tools.call("shop_orderLoaf", { name: "Rye", count: 0 }), /^Error.*at least 1/);
  assert.equal(JSON.parse(await tools.call("shop_sales")).result[0].total, 4);
});
