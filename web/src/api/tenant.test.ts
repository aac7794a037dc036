import { expect, test } from "vitest";
import { asEndUser, inPartition, splitTenant } from "./tenant";

test("an end user keeps any ID, whichever partition is chosen", () => {
  const endUser = "a/b@李 %";
  const tenant = asEndUser("shop/each", endUser);
  for (const partition of ["home", undefined])
    expect(splitTenant(inPartition(tenant, partition))).toEqual({ name: "shop", endUser });
});

test("the partition of a user names no end user", () => {
  expect(splitTenant("shop/user:a@b")).toEqual({ name: "shop", partition: "user:a@b" });
});
