interface Target {
  /** Address of the GraphQL API. */
  url: string;
  tenant: string;
  /** Whether requests need an API key. */
  needsKey: boolean;
  /** The name of MemQL's command, such as `memql` or `./run`. */
  command: string;
}

const MUTATION =
  "mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { " +
  "... on RecordEventsPayload { position } ... on Error { message } } }";
const EVENT = { content: "No coffee for me, I only drink green tea.", author: "Ada", role: "user" };
const BODY = { query: MUTATION, variables: { input: { stream: { key: "tea" }, events: [EVENT] } } };

export const LANGUAGES = { curl: "curl", python: "Python", typescript: "TypeScript", file: "Import a file" };
export type Language = keyof typeof LANGUAGES;

/** Return a program that records a first event in a tenant. The key is read from the environment. */
export function firstEventProgram(language: Language, { url, tenant, needsKey, command }: Target): string {
  const json = JSON.stringify(BODY, null, 2);
  switch (language) {
    case "curl":
      return [
        `curl -s '${url}' \\`,
        ...(needsKey ? ['  -H "authorization: Bearer $MEMQL_KEY" \\'] : []),
        `  -H 'content-type: application/json' -H 'x-memql-tenant: ${tenant}' \\`,
        `  -d '${JSON.stringify(BODY)}'`,
      ].join("\n");
    case "python":
      return [
        "import json",
        ...(needsKey ? ["import os"] : []),
        "from urllib.request import Request, urlopen",
        "",
        `body = ${json}`,
        "headers = {",
        '    "content-type": "application/json",',
        `    "x-memql-tenant": "${tenant}",`,
        ...(needsKey ? ['    "authorization": "Bearer " + os.environ["MEMQL_KEY"],'] : []),
        "}",
        `request = Request("${url}", json.dumps(body).encode(), headers)`,
        "print(urlopen(request).read().decode())",
      ].join("\n");
    case "typescript":
      return [
        `const body = ${json};`,
        `const response = await fetch("${url}", {`,
        '  method: "POST",',
        "  headers: {",
        '    "content-type": "application/json",',
        `    "x-memql-tenant": "${tenant}",`,
        ...(needsKey ? ["    authorization: `Bearer ${process.env.MEMQL_KEY}`,"] : []),
        "  },",
        "  body: JSON.stringify(body),",
        "});",
        "console.log(await response.json());",
      ].join("\n");
    case "file":
      return [
        "cat > talk.jsonl <<'END'",
        JSON.stringify({ stream: "tea", ...EVENT, occurredAt: "2026-03-14T09:26:53Z" }),
        "END",
        `${command} import talk.jsonl --tenant ${tenant} --url ${url}`,
      ].join("\n");
  }
}
