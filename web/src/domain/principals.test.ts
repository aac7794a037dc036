import { expect, test } from "vitest";
import { principalName } from "./principals";

test("teams and hidden authors are named in words", () => {
  expect(["ann", "memql:team:hr", ""].map(principalName)).toEqual(["ann", "the team hr", "somebody else"]);
});
