export const text = {
  item: "Item",
  graph: "Show in graph",
  audit: "Audit",
  now: "now",
  sameAs: (type: string) => `This is the ${type}`,
  // The query of an answer
  query: "Query",
  outdatedRows: "This answer is outdated: the records or another source have changed since.",
  queryRows: (count: number, isCut: boolean) =>
    isCut
      ? `The model got only these first ${String(count)} rows.`
      : count
        ? "These were all rows at that time."
        : "There were no rows.",
  queryNodes: (count: number) => `${String(count)} of the nodes behind the rows`,
  // Header
  forgotten: "Forgotten",
  share: "Share…",
  sharedBy: (owner: string) => `${owner} has shared this with you. Only its owner can change it.`,
  forgottenHint: "Reads, searches and agents no longer find it.",
  ended: "No longer true since",
  upcoming: "True only from",
  by: "by",
  // Possibly outdated facts
  possiblyOutdated: "Possibly outdated",
  saidLater: "Said later,",
  stillTrue: "Still true",
  confirmed: "Marked as still true.",
  outdatedHint: "If it is no longer true, correct it or set its end under Edit.",
  // Missing items
  missing: "Item not found",
  missingHint:
    "Nothing that you can see has this ID. It may belong to somebody else, to another tenant, or have been erased.",
  missingThen: "It may not have existed, or not have been true, at the time that this page shows.",
  backToNow: "Back to now",
  erased: "This item was erased",
  erasedHint: "Its content was removed permanently, in all versions.",
  allItems: "See all items",
  // Details
  details: "Details",
  happened: "Happened",
  valid: "True",
  recorded: "Recorded",
  owner: "Owner",
  visibility: "Visible to",
  domains: {
    USER: "the owner, and agents that act for them",
    AGENT: "the agent, and those that act for it",
    ORGANIZATION: "everybody in the tenant",
  },
  labels: "Labels",
  kind: "Kind",
  happening: "Tells of",
  author: "Author",
  stream: "Stream",
  version: "Version",
  id: "ID",
  usage: "Found by",
  searches: (count: number) => (count === 1 ? "one search," : `${count.toLocaleString()} searches, last`),
  externalKey: "External key",
  recordedBy: "Recorded by",
  properties: "Properties",
  metadata: "Metadata",
  // Provenance
  source: "Where it comes from",
  noSources: "No sources were recorded with it.",
  sourcesLeftOut: (count: number) => `${count.toLocaleString()} further sources are not shown.`,
  sourceErased: "Erased",
  picture: "Picture of the sources",
  inStream: "in",
  derived: "What was derived from it",
  whole: "Show all of it",
  // Answers
  section: "Section of a document",
  document: "Document",
  inDocument: "Show it in the document",
  currentDocument: "Show the current document",
  statement: "Statement",
  answer: "Answer",
  agent: "Agent",
  outdated: "This answer is outdated: something on which it relied has changed since.",
  unknownCitations: (labels: readonly string[]) => `It cites [${labels.join(", ")}], which it was not given.`,
  feedback: "Feedback",
  helpful: "Helpful",
  wrong: "Wrong",
  rated: "Feedback recorded.",
  cites: "What it cites",
  wasGiven: "What it was given",
  givenNothing: "It was given nothing that you can see.",
  uncited: (count: number) => `Also given, but not cited (${count.toLocaleString()})`,
  goToSource: (label: string) => `Source ${label}`,
  tells: (label: string) => (label ? `[${label}] tells:` : "Tells:"),
  saidBy: (speaker: string) =>
    speaker === "document" ? "From a document," : speaker ? `Said by ${speaker},` : "Said",
  newSections: "The document now says:",
  sourceChanges: { CORRECTED: "Corrected", SUPERSEDED: "No longer true", FORGOTTEN: "Forgotten" },
  reliedOnBy: (count: number) =>
    `${count === 1 ? "One answer" : `${count.toLocaleString()} answers`} relied on it`,
  givenTo: (count: number) =>
    count === 1
      ? "One answer was given it, and cites nothing"
      : `${count.toLocaleString()} answers were given it, and cite nothing`,
  consequences: "Consequences",
  citedBy: "Cited by",
  citations: ({
    citeCount,
    helpfulCount,
    wrongCount,
  }: Record<"citeCount" | "helpfulCount" | "wrongCount", number>) =>
    [
      citeCount === 1 ? "one answer" : `${citeCount.toLocaleString()} answers`,
      helpfulCount && `${helpfulCount.toLocaleString()} rated helpful`,
      wrongCount && `${wrongCount.toLocaleString()} rated wrong`,
    ]
      .filter(Boolean)
      .join(", "),
  activation: "Activation",
  // Versions
  versions: "Versions",
  versionNumber: (version: number) => `Version ${String(version)}`,
  onlyTimes: "Nothing but its times or its state changed.",
  // Relations
  relations: "Relations",
  more: "Show more",
  weight: "weight",
  // Conversation
  conversation: "Conversation",
  earlier: "Earlier events",
  later: "Later events",
  emptyStream: "This stream has no events.",
  wholeStream: "Read the whole stream",
  // Entities
  aliases: "Also called",
  profile: "Profile",
  facts: "What is known",
  noFacts: "No facts are known.",
  mentions: "Latest mentions",
  noMentions: "Nothing mentions it.",
  mentionCount: (count: number) => `${count.toLocaleString()} ${count === 1 ? "mention" : "mentions"}`,
  related: "Mentioned together with",
  not: "not",
  // Goals and tasks
  statuses: { OPEN: "Open", ACTIVE: "Active", BLOCKED: "Blocked", DONE: "Done", ABANDONED: "Abandoned" },
  progress: "Progress",
  due: "Due",
  overdue: "overdue",
  remind: "Reminder",
  priority: "Priority",
  assignee: "Assignee",
  partOf: "Part of",
  blockedBy: "Waits for",
  milestones: "Milestones",
  tasks: "Tasks",
  uses: "Uses",
  produced: "Produced",
  result: "Result",
  // Insights
  contradictedBy: "Contradicted by",
  perMonth: "Memories per month",
  // Proposals
  review: "Decide on proposals",
} as const;
