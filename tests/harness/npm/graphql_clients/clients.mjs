// Uses a server with Apollo Client and urql, and prints their results and requests as JSON.
//   node clients.mjs URL CACHE
// CACHE is code that defines `cache` for Apollo. The server has a memory that was corrected once.

import { createHash } from "node:crypto";
import { ApolloClient, gql, HttpLink, InMemoryCache } from "@apollo/client";
import { PersistedQueryLink } from "@apollo/client/link/persisted-queries";
import { cacheExchange, Client, fetchExchange } from "@urql/core";
import { persistedExchange } from "@urql/exchange-persisted";

const [, , url, cacheCode] = process.argv;
const sha256 = (text) => createHash("sha256").update(text).digest("hex");
const COUNT = "query Count {\n  memories {\n    totalCount\n  }\n}";
const SEARCH =
  "query Search($text: String!) { search(input: {text: $text}) { edges { node { ... on Memory { text } } } } }";
const LABEL = "mutation Label($label: String!) { declareLabel(input: {label: $label}) { __typename } }";
const STREAM = 'subscription Hits { searchStream(input: {text: "coffee"}) { __typename } }';
const history = (fields) =>
  gql(`query History { memories { nodes { ${fields} history { ... on Memory { ${fields} } } } } }`);

// Runs `use` with a `fetch` that records the method of each request, and whether it has the text of its document.
async function record(use) {
  const requests = [];
  const result = await use((address, options) => {
    const hasText = options.body ? "query" in JSON.parse(options.body) : new URL(address).searchParams.has("query");
    requests.push(`${options.method} ${hasText ? "text" : "hash"}`);
    return fetch(address, options);
  });
  return { result, requests };
}

async function askUrql(operation) {
  const { data, error } = await operation.toPromise();
  if (error) throw error;
  return data;
}

function createApollo(fetch, cache = new InMemoryCache(), link = null) {
  const http = new HttpLink({ uri: url, fetch });
  return new ApolloClient({ cache, link: link ? link.concat(http) : http });
}

async function readHistory(cache, fields) {
  const client = createApollo(fetch, cache);
  await client.query({ query: history(fields) });
  const [memory] = client.readQuery({ query: history(fields) }).memories.nodes;
  return { current: memory.text, versions: memory.history.map(({ text }) => text) };
}

const createCache = () => new Function("InMemoryCache", `${cacheCode}; return cache;`)(InMemoryCache);
const persistedApollo = (options) => async (fetch) => {
  const client = createApollo(fetch, undefined, new PersistedQueryLink({ sha256, ...options }));
  const request = { query: gql(COUNT), fetchPolicy: "no-cache" };
  const count = async () => (await client.query(request)).data.memories.totalCount;
  return [await count(), await count()];
};

const report = {
  urql: await record(async (fetch) => {
    const client = new Client({ url, fetch, exchanges: [cacheExchange, fetchExchange], fetchSubscriptions: true });
    const hits = await askUrql(client.query(SEARCH, { text: "my coffee subscription" }));
    const label = await askUrql(client.mutation(LABEL, { label: "subscription" }));
    const message = await askUrql(client.subscription(STREAM, {}));
    return [hits.search.edges[0].node.text, label.declareLabel.__typename, Object.keys(message)];
  }),
  persistedUrql: await record(async (fetch) => {
    const persisted = persistedExchange({ generateHash: async (text) => sha256(text) });
    const client = new Client({ url, fetch, exchanges: [persisted, fetchExchange] });
    const count = async () => (await askUrql(client.query(COUNT, {}))).memories.totalCount;
    return [await count(), await count()];
  }),
  persistedApollo: await record(persistedApollo({})),
  persistedApolloByGet: await record(persistedApollo({ useGETForHashedQueries: true })),
  history: {
    default: await readHistory(new InMemoryCache(), "id version text"),
    documented: await readHistory(createCache(), "id version text"),
    documentedWithoutVersion: await readHistory(createCache(), "id text"),
  },
};
console.log(JSON.stringify(report));
