// Keeps a list of the usable tools up to date, while it lends one tool and reports another as broken.
import { ApolloClient, ApolloLink, HttpLink } from "@apollo/client";
import { GraphQLWsLink } from "@apollo/client/link/subscriptions";
import { OperationTypeNode } from "graphql";
import { createClient } from "graphql-ws";
import WebSocket from "ws";

import { cache } from "./cache.js";
import {
  InspectDocument,
  LendDocument,
  UsableToolChangesDocument,
  UsableToolsDocument,
  type ToolRowFragment,
} from "./generated/graphql.js";

const url = `${process.env["MEMQL_URL"] ?? "http://127.0.0.1:8484"}/graphql/app`;
const socket = createClient({ url: url.replace("http", "ws"), webSocketImpl: WebSocket });
const client = new ApolloClient({
  link: ApolloLink.split(
    ({ operationType }) => operationType === OperationTypeNode.SUBSCRIPTION,
    new GraphQLWsLink(socket),
    new HttpLink({ uri: url }),
  ),
  cache,
});

const { data } = await client.query({ query: UsableToolsDocument });
if (!data) throw new Error("the server returned no tools");
const tools = new Map<string, ToolRowFragment>(data.tools.nodes.map((tool) => [tool._id, tool]));

function show(): void {
  console.log([...tools.values()].map((tool) => `${tool.name} (${tool.shelf?.name})`).join(", "));
}

show();

// The subscription starts at the position of the page, so no change in between is missed.
const oneToolHasLeft = new Promise<void>((resolve, reject) => {
  const variables = { after: String(data.tools.position) };
  client.subscribe({ query: UsableToolChangesDocument, variables }).subscribe(({ data, error }) => {
    if (error) return reject(error);
    const change = data?.toolChanged;
    if (change?.__typename !== "ToolChanged") return;
    if (change.matches && change.tool) tools.set(change.id, change.tool);
    else if (tools.delete(change.id)) resolve();
  });
});

for (const code of ["T4", "T9"]) {
  const loan = { due: "2026-07-01", member: { connect: { card: 2 } }, tools: [{ connect: { code } }] };
  const result = (await client.mutate({ mutation: LendDocument, variables: { loan } })).data?.createLoan;
  if (result?.__typename === "LoanPayload") console.log(`Deposits: ${result.loan?.member?.deposits} EUR`);
  else console.log(`Not lent: ${result?.message}`);
}

await client.mutate({ mutation: InspectDocument, variables: { code: "T3", condition: "BROKEN", reason: "torn belt" } });
await oneToolHasLeft;
show();
await socket.dispose();
