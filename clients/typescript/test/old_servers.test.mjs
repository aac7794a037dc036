// A server that is too old for some requests. tests/system/clients/test_typescript_package.py runs this.

import assert from "node:assert/strict";
import { test } from "node:test";

import { OperationError, ServerTooOldError, connect } from "memql-client";

const { OLD_URL, CURRENT_URL, VERSION } = process.env;

function namesBothVersions(error) {
  assert.ok(error instanceof ServerTooOldError, error);
  assert.equal(error.code, "SERVER_TOO_OLD");
  assert.equal(error.problems.length, 1);
  assert.ok(error.message.startsWith(`the server at ${OLD_URL} has version 0.7.0`));
  assert.ok(error.message.includes(`a client of version ${VERSION}`));
  assert.ok(error.message.includes(`upgrade the server to ${VERSION}`));
  return true;
}

const isMistake = (error) => error.constructor === OperationError && error.code === "GRAPHQL_INVALID";

test("the error names both versions", async () => {
  const ann = connect(OLD_URL).user("ann");
  await assert.rejects(ann.context("Hello!"), namesBothVersions);
  await assert.rejects(ann.add({ role: "user", content: "Hello!", id: "m1" }), namesBothVersions);
  await assert.rejects(ann.tools().call("search", { text: "tea" }), namesBothVersions);
  await assert.rejects(ann.live("MATCH (g:Goal) RETURN g").next(), namesBothVersions);
});

test("known requests work without asking for the version", async () => {
  const urls = [];
  const db = connect(OLD_URL, { fetch: (url, options) => (urls.push(url), globalThis.fetch(url, options)) });
  assert.equal((await db.remember("Prefers aisle seats")).text, "Prefers aisle seats");
  assert.deepEqual(urls, [`${OLD_URL}/graphql`]);
});

test("a mistake keeps its error on a current server", async () => {
  await assert.rejects(connect(CURRENT_URL).graphql("{ memorys { position } }"), isMistake);
});

test("a mistake keeps its error if a proxy hides the version", async () => {
  const send = (url, options) =>
    url.endsWith("/livez")
      ? new globalThis.Response("<h1>", { status: 404 })
      : globalThis.fetch(url, options);
  await assert.rejects(connect(OLD_URL, { fetch: send }).graphql("{ memorys { position } }"), isMistake);
});
