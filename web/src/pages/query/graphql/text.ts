export const text = {
  title: "Query in GraphQL",
  editor: "Operation in GraphQL",
  variables: "Variables, as JSON",
  variablesHint: '{"name": "Ada"}',
  invalidVariables: 'The variables are no JSON object, such as {"name": "Ada"}.',
  run: "Run",
  format: "Format",
  start: "Run the operation to see its result. Ctrl+Space completes it.",
  mutationTitle: "This operation writes, so it is sent only when you confirm it.",
  send: "Send it",
  subscription: "Subscriptions can't be run here. Use LIVE in MemQL.",
  docs: "Schema",
  search: "Search fields and types",
  back: "All operations",
  returns: "Returns",
  noMatches: "Nothing matches.",
  example: `query Newest {
  memories(first: 5, orderBy: [{ field: RECORDED_AT, direction: DESC }]) {
    totalCount
    nodes {
      id
      text
      author
    }
  }
}`,
} as const;
