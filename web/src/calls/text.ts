const count = (number: number, noun: string) =>
  `${number.toLocaleString()} ${noun}${number === 1 ? "" : "s"}`;

export const text = {
  failed: "Failed",
  noResult: "No result recorded",
  emptyResult: "Empty result",
  arguments: "Arguments",
  result: "Result",
  size: (characters: number) => count(characters, "character"),
  created: "Created",
  changed: "Changed",
  deleted: "Deleted",
  calls: (number: number) => count(number, "call"),
  failures: (number: number) => `${number.toLocaleString()} failed`,
  showAll: "Show all calls",
  showFailed: "Show the failed calls",
  showMore: (number: number) => `Show more of these ${count(number, "call")}`,
} as const;
