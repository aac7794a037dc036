import { expect, test } from "vitest";
import { describeRecord, mainChange } from "./auditSubject";

test("a record is about its first item, not about a stream or a relation", () => {
  const change = (id: string | null) => ({ action: "REMEMBERED", id, name: null });
  expect(mainChange([change("str_1"), change("rel_1"), change("evt_1"), change("evt_2")])?.id).toBe("evt_1");
  expect(mainChange([change("rel_1"), change("str_1")])?.id).toBe("str_1");
  expect(mainChange([change(null)])?.id).toBeNull();
  expect(mainChange([])).toBeUndefined();
});

test("the changes of a record are summed up by what was done", () => {
  const counts = [
    { action: "REMEMBERED", kind: "Product", count: 3 },
    { action: "ERASED", kind: null, count: 1 },
    { action: "LINKED", kind: "SUPPLIES", count: 2 },
    { action: "STATE_UPDATED", kind: null, count: 1 },
  ];
  expect(describeRecord(counts)).toBe("created 3 Product, 2 SUPPLIES; erased 1");
});
