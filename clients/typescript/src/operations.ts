/** The GraphQL operations of the client. No mutation selects its errors, so the transport throws them. */

import type { Operation } from "./core/protocol.js";

const VERSION = "id kind version validFrom validTo recordedAt retiredAt properties caption";
const ITEM = `${VERSION} sharedBy ... on Event { stream { externalKey } }`;
const SOURCES = `sources { ${ITEM} }`;
const HIT = `score relevance node { ${ITEM} } passage { text } ${SOURCES} facts { ${VERSION} }`;
const PROFILE = `text sections { title lines { fact { ${VERSION} } } }`;
const CONTEXT = `text tokens embedder omittedCount notices hits { ${HIT} } profile { ${PROFILE} }
  givenItems { id version label } omittedAlways { kind name id omittedCount totalCount }`;
const ANSWER = `id content question validFrom feedback outdated stream { externalKey }
  executedQuery { text label columns rows truncated }
  givenItems(reliedOnOnly: true) { label cited change item { ${VERSION} } }`;
const GRANT =
  "id owner recipient name expiresAt: validTo includesSources pending: awaitsAcceptance sharedItems(first: 0) { totalCount }";
const SENTENCES = "sentences { text saidAt isDoubt memory { id } }";
const WORK = `id title status dueAt speaker isDerived ${SENTENCES}`;
const TASK = `${WORK} category recurrence isReminder`;
const TEXT = "id ... on Memory { text } ... on Fact { text }";
const PROBLEMS = "... on MemqlError { problems { code message place hint rendered } }";
const TABLE = `... on MemqlResult { columns { name } rows notices plan } ${PROBLEMS}`;
const WAIT = "$waitForMemories: Boolean! = false";

function query(name: string, variables: string, fields: string, directive = ""): Operation {
  return {
    name,
    text: `query ${name}(${variables})${directive} { ${fields} }`,
    isRepeatable: true,
  };
}

function mutation(field: string, selection: string, directive = ""): Operation {
  const name = field.replace(/^./, (letter) => letter.toUpperCase());
  const text = `mutation ${name}($input: ${name}Input!)${directive} { result: ${field}(input: $input) { ${selection} } }`;
  return {
    name,
    text,
    keyPaths: [["input", "idempotencyKey"]],
    isRepeatable: true,
  };
}

function list(field: string, selection: string): Operation {
  return query(
    "List",
    `$where: ItemFilter, $first: Int!, $after: String, $orderBy: [ItemOrder!], ${WAIT}`,
    `result: ${field}(where: $where, first: $first, after: $after, orderBy: $orderBy, waitForMemories: $waitForMemories) {
      nodes { ${selection} } pageInfo { hasMore: hasNextPage cursor: endCursor }
    }`,
  );
}

export const operations = {
  memories: list("memories", `${VERSION} sharedBy ${SOURCES}`),
  facts: list("facts", `${VERSION} sharedBy ${SOURCES} possiblyOutdatedBy { text saidAt relationId }`),
  tasks: list("tasks", TASK),
  goals: list("goals", `${WORK} target unit period isMaximum periods { firstDay lastDay total unit count }`),
  amounts: list("insights", `id purpose: title value unit day tags speaker ${SENTENCES}`),
  threads: list("insights", `id title summary speaker ${SENTENCES}`),
  correctTask: mutation("correctItem", `... on CorrectItemPayload { item { ... on Task { ${TASK} } } }`),
  statements: list("insights", `${VERSION} ${SOURCES}`),
  streams: list("streams", VERSION),
  events: query(
    "Events",
    "$stream: ItemReference!, $last: Int!, $before: String",
    `result: events(stream: $stream, last: $last, before: $before) {
      nodes { ${ITEM} } pageInfo { hasMore: hasPreviousPage cursor: startCursor }
    }`,
  ),
  eventKeys: query(
    "EventKeys",
    "$stream: ItemReference!, $last: Int!",
    `first: events(stream: $stream, first: 1) { nodes { externalKey metadata } }
    last: events(stream: $stream, last: $last) { nodes { id externalKey role author consolidate validFrom recordedAt metadata } }`,
  ),
  item: query(
    "Item",
    "$id: ID, $key: String, $kind: String",
    `result: item(id: $id, key: $key, kind: $kind) { ${ITEM} ${SOURCES} }`,
  ),
  history: query(
    "History",
    "$id: ID!",
    `result: node(id: $id) { ... on Item { history { ${VERSION} provenance { actor reason } } } }`,
  ),
  search: query(
    "Search",
    "$input: SearchInput!, $first: Int!",
    `result: search(input: $input, first: $first) { embedder notices edges { ${HIT} } }`,
  ),
  context: query(
    "Context",
    "$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime, $recentTurns: [String!]",
    `result: promptContext(
      input: $input, maxTokens: $maxTokens, profile: $profile, now: $now, recentTurns: $recentTurns
    ) { ${CONTEXT} }`,
  ),
  lessons: query(
    "Lessons",
    `$tool: String!, $arguments: JSON, $result: String!, $maxTokens: Int!, $where: ItemFilter, ${WAIT}`,
    `result: lessons(
      tool: $tool, arguments: $arguments, result: $result, maxTokens: $maxTokens, where: $where,
      waitForMemories: $waitForMemories
    ) { ${CONTEXT} }`,
  ),
  explainedContext: query(
    "ExplainedContext",
    `$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime, $recentTurns: [String!],
    $expected: [ItemReference!]`,
    `result: promptContext(
      input: $input, maxTokens: $maxTokens, profile: $profile, now: $now, recentTurns: $recentTurns, expected: $expected
    ) {
      ${CONTEXT}
      lines { label id text reason origin query itemIds signals { name share } sentenceLabels { name probability } }
      expected { label omission absence step advice }
    }`,
  ),
  recap: query(
    "Recap",
    "$conversation: String!, $question: String!, $maxTokens: Int!, $waitForMemories: Boolean",
    `result: recap(
      conversation: $conversation, question: $question, maxTokens: $maxTokens, waitForMemories: $waitForMemories
    ) {
      ${CONTEXT}
      lines { label id text reason origin query itemIds signals { name share } sentenceLabels { name probability } }
    }`,
  ),
  answers: query(
    "Answers",
    "$outdated: Boolean, $reliedOn: [ID!], $last: Int!, $before: String",
    `result: answers(outdated: $outdated, reliedOn: $reliedOn, last: $last, before: $before) {
      nodes { ${ANSWER} } pageInfo { hasMore: hasPreviousPage cursor: startCursor }
    }`,
  ),
  profile: query(
    "Profile",
    WAIT,
    `result: profile(waitForMemories: $waitForMemories) { ${PROFILE} sections { quotations { item { ${VERSION} } } } }`,
  ),
  pinned: query(
    "Pinned",
    WAIT,
    `result: pinnedItems(waitForMemories: $waitForMemories) { nodes { ${VERSION} } }`,
  ),
  changes: {
    ...query(
      "Changes",
      "$events: [ID!]!, $first: Int!",
      `result: turnChanges(events: $events, first: $first) { totalCount nodes { id action text eventId item { ${VERSION} } } }`,
    ),
    waitFor: "own",
  },
  query: query(
    "Query",
    `$query: String!, $params: JSON, ${WAIT}`,
    `result: memql(query: $query, params: $params, waitForMemories: $waitForMemories) { ${TABLE} }`,
  ),
  typeSummary: { name: "TypeSummary", text: "query TypeSummary { result: typeSummary }", isRepeatable: true },
  ownTools: {
    name: "Tools",
    text: "query Tools { result: tools { name description parameters writes } }",
    isRepeatable: true,
  },
  toolOutput: query(
    "ToolOutput",
    `$name: String!, $arguments: JSON, ${WAIT}`,
    "result: toolOutput(name: $name, arguments: $arguments, waitForMemories: $waitForMemories)",
  ),
  callTool: mutation("callTool", "... on CallToolPayload { output }"),
  queryForModel: query(
    "QueryForModel",
    `$query: String!, $params: JSON, ${WAIT}`,
    `result: memql(query: $query, params: $params, maskSecrets: true, waitForMemories: $waitForMemories) {
      ${TABLE}
    }`,
    " @forModel",
  ),
  contextForModel: query(
    "ContextForModel",
    "$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime",
    `result: promptContext(input: $input, maxTokens: $maxTokens, profile: $profile, now: $now) {
      text omittedCount notices lines { label id itemIds }
    }`,
  ),
  agenda: query(
    "Agenda",
    `$status: Status, $first: Int!, ${WAIT}`,
    `result: agenda(status: $status, first: $first, waitForMemories: $waitForMemories) {
      entries { id title status due speaker } totalCount
    }`,
  ),
  receivedGrants: {
    name: "ReceivedGrants",
    text: "query ReceivedGrants { result: grants(received: true, awaitsAcceptance: false, first: 0) { totalCount } }",
    isRepeatable: true,
  },
  callSettings: {
    name: "CallSettings",
    text: "query CallSettings { result: catalog { settings { read: readCalls unreadTools } } }",
    isRepeatable: true,
  },
  configureTenant: mutation("configureTenant", "... on ConfigureTenantPayload { position }"),
  retentionTemplates: {
    name: "RetentionTemplates",
    text: `query RetentionTemplates {
      result: retentionTemplates { name description query parameters { name default } }
    }`,
    isRepeatable: true,
  },
  retentionPreview: query(
    "RetentionPreview",
    "$rule: RetentionPreviewInput!, $first: Int!",
    `result: retentionPreview(rule: $rule, first: $first) {
      query count: itemCount isCountExact derivedCount items { ${ITEM} }
    }`,
  ),
  changeTeam: {
    ...mutation("changeTeam", "... on ChangeTeamPayload { position added removed }"),
    keyPaths: [],
  },
  teamMembers: query("TeamMembers", "$name: String!", "result: teams(name: $name) { members }"),
  recordEvents: mutation("recordEvents", "... on RecordEventsPayload { position ids unchangedIds }"),
  remember: mutation("remember", `... on RememberPayload { item: memory { ${VERSION} } }`),
  rememberItem: mutation("rememberItem", `... on RememberItemPayload { item { ${VERSION} } }`),
  correct: mutation("correctItem", `... on CorrectItemPayload { item { ${ITEM} } }`),
  pin: { ...mutation("pinItem", `... on PinItemPayload { item { ${VERSION} } }`), keyPaths: [] },
  undoChange: {
    ...mutation("undoChange", "... on UndoChangePayload { position undone }"),
    keyPaths: [],
    waitFor: "own",
  },
  forget: mutation("forgetItem", "... on ForgetItemPayload { position }"),
  forgetWithRepeats: mutation(
    "forgetItem",
    `... on ForgetItemPayload { item { restatements { ${TEXT} } echoes { ${TEXT} } } }`,
    " @forPrompt",
  ),
  setTimeZone: {
    name: "SetTimeZone",
    text: `mutation SetTimeZone($input: SetTimeZoneInput!) {
      result: setTimeZone(input: $input) { ... on SetTimeZonePayload { position } }
    }`,
    isRepeatable: true,
  },
  erase: mutation(
    "erase",
    "... on ErasePayload { ids purged mayLeaveFragments " +
      "remaining { isEmpty counts { outcome count } effects { reason node { id } } } }",
  ),
  recordAnswer: mutation("recordAnswer", "... on RecordAnswerPayload { ids }"),
  rateAnswer: mutation("rateAnswer", "... on RateAnswerPayload { position }"),
  createGrant: mutation("createGrant", `... on CreateGrantPayload { grant { ${GRANT} } }`),
  revokeGrant: mutation("revokeGrant", "... on RevokeGrantPayload { position }"),
  acceptGrant: mutation("acceptGrant", "... on AcceptGrantPayload { position }"),
  blockSharer: mutation("blockSharer", "... on BlockSharerPayload { position }"),
  unblockSharer: mutation("unblockSharer", "... on UnblockSharerPayload { position }"),
  blockedSharers: query(
    "BlockedSharers",
    "$first: Int!, $after: String",
    `result: blockedSharers(first: $first, after: $after) {
      nodes { blockedOwner } pageInfo { hasMore: hasNextPage cursor: endCursor }
    }`,
  ),
  documents: query(
    "Documents",
    "$domain: Domain, $first: Int!, $after: String",
    `result: documents(domain: $domain, first: $first, after: $after) {
      nodes { id key title version domain sectionCount source owner metadata updatedAt always }
      pageInfo { hasMore: hasNextPage cursor: endCursor }
    }`,
  ),
  putDocument: mutation(
    "putDocument",
    `... on PutDocumentPayload {
      added: addedSections kept: keptSections removed: removedSections outdatedAnswers: outdatedAnswerIds notices
    }`,
  ),
  removeDocument: mutation(
    "removeDocument",
    "... on RemoveDocumentPayload { removed: removedSections outdatedAnswers: outdatedAnswerIds }",
  ),
  grants: query(
    "Grants",
    "$received: Boolean, $first: Int!, $after: String",
    `result: grants(received: $received, first: $first, after: $after) {
      nodes { ${GRANT} } pageInfo { hasMore: hasNextPage cursor: endCursor }
    }`,
  ),
  ask: {
    name: "Ask",
    text: `mutation Ask($input: AskInput!) {
      result: ask(input: $input) { ... on AskPayload { answer { ${ANSWER} } } }
    }`,
    isRepeatable: false,
  },
  write: mutation("memqlWrite", TABLE),
  live: {
    name: "Live",
    text: `subscription Live($query: String!, $params: JSON, $after: String) {
      result: memqlLive(query: $query, params: $params, after: $after) {
        __typename
        ... on LiveSnapshot { cursor columns { name } rows { key row place } }
        ... on LiveDelta { cursor added { key row place } changed { key row place } removed }
        ... on ResumeAfter { after }
        ${PROBLEMS}
      }
    }`,
    isRepeatable: false,
    resumption: { variable: "after", field: "result", endType: "ResumeAfter" },
  },
} satisfies Record<string, Operation>;
