const count = (number: number, one: string, many: string) =>
  `${number.toLocaleString()} ${number === 1 ? one : many}`;

export const text = {
  title: "Analytics",
  tabs: { usage: "Usage", performance: "Performance" },
  onlyPresent: "Analytics are always of the present: the point in time does not apply here.",
  period: "Period",
  periods: {
    "0": "All time",
    "1": "Today",
    "7": "Last 7 days",
    "30": "Last 30 days",
    "90": "Last 90 days",
    "365": "Last 365 days",
  },
  by: "Count items",
  times: { happened: "When they happened", recorded: "When they were recorded" },

  overTime: { HOUR: "By hour", DAY: "By day", WEEK: "By week", MONTH: "By month" },
  events: "Events",
  memories: "Memories",
  facts: "Facts",
  searches: "Searches",
  emptySearches: "found nothing",
  answers: "Answers",
  wrongAnswers: "rated wrong",
  modelCalls: "Model calls",
  tokens: "Model tokens",
  outputTokens: "output",
  highest: "highest",
  table: "Show the numbers as a table",
  start: "From",
  nothing: "None in this period.",

  streams: "Most active conversations",
  authors: "Most active authors",
  users: "Most active users",
  user: "User",
  eventCount: (number: number) => count(number, "event", "events"),

  mostUsed: "Memories used most",
  useHint: "Returned by searches or cited by answers, in any period.",
  noneUsed: "None yet. A use appears here within a minute by default.",
  uses: (searches: number, citations: number) =>
    [
      searches && count(searches, "search", "searches"),
      citations && count(citations, "citation", "citations"),
    ]
      .filter(Boolean)
      .join(", "),
  neverUsed: "Memories never used",
  neverUsedCount: (number: number, total: number) =>
    `${number.toLocaleString()} of ${count(total, "memory", "memories")}.${number ? " The oldest:" : ""}`,
  forget: "Rules for forgetting",

  embeddings: "Coverage of embeddings",
  embeddingsHint: "A search by meaning finds only the memories with a vector of its model.",
  noEmbedder: "The server has no embedding model, so it searches by words.",
  serverModel: (model: string) => `${model} (the server's)`,
  share: (part: number, total: number) =>
    `${total ? `${Math.floor((100 * part) / total)} %, ` : ""}${part.toLocaleString()} of ${total.toLocaleString()}`,

  lastHour: "The last hour, by minute",
  performanceHint:
    "Queries and mutations over HTTP since this process opened the tenant, also those of this page.",
  requests: "Requests",
  median: "Median latency",
  p95: "95th percentile of latency",
  milliseconds: (value: number | null) =>
    value === null ? "–" : `${value.toLocaleString(undefined, { maximumSignificantDigits: 2 })} ms`,
  caches: "Cache hits",
  cacheNames: { items: "Items", relations: "Relations", properties: "Columns of properties" } as Readonly<
    Record<string, string>
  >,
  noLookups: "No lookups yet",
  consolidation: "Lag of consolidation",
  noLag: "None",
  lag: (seconds: number) =>
    seconds < 120
      ? `${seconds.toLocaleString(undefined, { maximumFractionDigits: 1 })} s`
      : `${Math.round(seconds / 60).toLocaleString()} min`,
  pending: (number: number) =>
    number
      ? `${count(number, "event waits", "events wait")}; the oldest for this long.`
      : "No event waits to become a memory.",
};
