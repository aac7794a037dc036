import { expect, test } from "vitest";
import { operationTitle, parseOperation, parseVariables } from "./operations";

test("an operation is recognized behind its fragments", () => {
  const document = "fragment F on Memory { text } mutation Forget { forgetItem { __typename } }";
  expect(parseOperation(document)).toEqual({ type: "mutation", name: "Forget" });
  expect(parseOperation("{ me { principal } }")).toEqual({ type: "query", name: undefined });
  expect(parseOperation("{ me { } }")).toEqual({ type: "query", name: undefined });
  expect(parseOperation("{ me {\n ) }")).toEqual({ problem: expect.stringContaining("Line 2") });
});

test("variables are a JSON object", () => {
  expect(["", '{"a": 1}', "[1]", "{a: 1}"].map(parseVariables)).toEqual([{}, { a: 1 }, undefined, undefined]);
});

test("a tab is named after its operation, or else its first field", () => {
  expect(operationTitle("# query Old\nquery LowStock { products { name } }")).toBe("LowStock");
  expect(operationTitle("mutation ($input: Order = {film: 1}) { placeOrder(")).toBe("placeOrder");
  expect(operationTitle("{ ")).toBe("");
});
