import { expect, test } from "vitest";
import { LANGUAGES, firstEventProgram, type Language } from "./firstEvent";

test("each program names the server and the tenant, and a key only where one is needed", () => {
  const target = { url: "https://memory.example/graphql", tenant: "acme", command: "memql" };
  for (const language of Object.keys(LANGUAGES) as Language[]) {
    const program = firstEventProgram(language, { ...target, needsKey: false });
    expect(program).toContain(target.url);
    expect(program).toContain("acme");
    expect(program).not.toContain("MEMQL_KEY");
    if (language !== "file")
      expect(firstEventProgram(language, { ...target, needsKey: true })).toContain("MEMQL_KEY");
  }
});
