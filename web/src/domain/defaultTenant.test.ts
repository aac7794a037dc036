import { expect, test } from "vitest";
import { defaultTenant } from "./defaultTenant";

const tenants = [
  { name: "default", position: 0 },
  { name: "demo", position: 12 },
  { name: "work", position: 3 },
];

test("a tenant with data is preferred", () => {
  expect(defaultTenant(tenants, null)).toBe("demo");
  expect(defaultTenant([{ name: "default", position: 1 }, ...tenants], null)).toBe("default");
});

test("the main example is opened before the others", () => {
  expect(defaultTenant([...tenants, { name: "demo-shop", position: 2 }], null)).toBe("demo-shop");
});

test("the tenant that was used last is opened again while it has data", () => {
  expect(defaultTenant(tenants, "work")).toBe("work");
  expect(defaultTenant(tenants, "deleted")).toBe("demo");
});

test("without data the first tenant is opened", () => {
  expect(defaultTenant([{ name: "default", position: 0 }], null)).toBe("default");
  expect(defaultTenant([], null)).toBeUndefined();
});
