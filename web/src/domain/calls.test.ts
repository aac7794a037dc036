import { expect, test } from "vitest";
import { formatCall, isLong, toBlock, toLine } from "./calls";

test("a call is one line with the names of its arguments", () => {
  const call = { tool: "refund", arguments: '{"order":7,"why":"a: b, {c}","to":{"iban no":null}}' };
  expect(formatCall(call)).toBe('refund(order: 7, why: "a: b, {c}", to: {"iban no": null})');
  expect(formatCall({ tool: "ping", arguments: "{}" })).toBe("ping()");
  expect(formatCall({ tool: "shell", arguments: "😀".repeat(300) })).toBe(`shell(${"😀".repeat(200)}…)`);
});

test("JSON is laid out without a change to its values", () => {
  const value = { a: [1, { b: 'say "]"\\' }], c: {}, d: [] };
  expect(toBlock(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2));
  expect(toBlock('{"id":12345678901234567891}')).toContain("12345678901234567891");
});

test("other texts stay as they are", () => {
  expect(toBlock('{"cut": [1, …')).toBe('{"cut": [1, …');
  expect(toLine("[exit 1]\n  no such file")).toBe("[exit 1] no such file");
  expect(["ok\n", "a\nb", "x".repeat(201)].map(isLong)).toEqual([false, true, true]);
});
