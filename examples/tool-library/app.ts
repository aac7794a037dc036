// Signs a member in, and keeps a list of the usable tools up to date, while she borrows one and reports another as broken.
import { ApolloClient, ApolloLink, HttpLink } from "@apollo/client";
import { GraphQLWsLink } from "@apollo/client/link/subscriptions";
import { OperationTypeNode } from "graphql";
import { createClient } from "graphql-ws";
import WebSocket from "ws";

import { cache } from "./cache.js";
import {
  EndLoanDocument,
  InspectDocument,
  JoinDocument,
  LendDocument,
  UsableToolChangesDocument,
  UsableToolsDocument,
  type ToolRowFragment,
} from "./generated/graphql.js";

const server = process.env["MEMQL_URL"] ?? "http://127.0.0.1:8484";
const login = await fetch(`${server}/auth/login`, {
  method: "POST",
  headers: { "content-type": "application/json" },
  body: JSON.stringify({ name: "ruta", password: process.env["LIBRARY_PASSWORD"] }),
});
if (!login.ok) throw new Error(`Ruta can't sign in: ${await login.text()}`);
const { accessToken } = (await login.json()) as { accessToken: string };
const headers = { authorization: `Bearer ${accessToken}` };

const url = `${server}/graphql/app`;
const socket = createClient({ url: url.replace("http", "ws"), webSocketImpl: WebSocket, connectionParams: headers });
const client = new ApolloClient({
  link: ApolloLink.split(
    ({ operationType }) => operationType === OperationTypeNode.SUBSCRIPTION,
    new GraphQLWsLink(socket),
    new HttpLink({ uri: url, headers }),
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

await client.mutate({ mutation: JoinDocument, variables: { card: 3, name: "Ruta" } });
for (const code of ["T4", "T9"]) {
  const loan = { due: "2026-07-01", member: { connect: { card: 3 } }, tools: [{ connect: { code } }] };
  const result = (await client.mutate({ mutation: LendDocument, variables: { loan } })).data?.createLoan;
  if (result?.__typename !== "LoanPayload") {
    console.log(`Not lent: ${result?.message}`);
  } else if (result.loan) {
    console.log(`Deposits: ${result.loan.member?.deposits} EUR`);
    // The server enforces the rules of types.graphql, whatever a client sends.
    const end = (await client.mutate({ mutation: EndLoanDocument, variables: { id: result.loan.id } })).data?.deleteLoan;
    if (end?.__typename === "Forbidden") console.log(`Not ended: ${end.message}`);
  }
}

await client.mutate({ mutation: InspectDocument, variables: { code: "T3", condition: "BROKEN", reason: "torn belt" } });
await oneToolHasLeft;
show();
await socket.dispose();
