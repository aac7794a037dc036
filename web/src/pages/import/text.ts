import type { OptionName } from "./upload";

export const text = {
  title: "Import",
  dropHere: "Drop a file on any page of the console, or",
  choose: "Choose a file…",
  formats:
    "Exports of ChatGPT, Claude, Slack, Telegram and WhatsApp; transcripts of Claude Code and Codex; OpenAI messages " +
    "and ShareGPT; CSV and TSV; JSON and JSONL; Markdown and text; WebVTT and SRT; records of mem0 and of the MCP " +
    "memory server. Pack a folder into a .zip.",
  oneFile: "The console takes one file at a time. Pack a folder, or several files, into a .zip.",
  notAllowed: "You may not write to this tenant.",
  tooLarge: "This file is too large for the console. Import it with the command `memql import`.",

  questions: "The file doesn't say everything",
  options: {
    dateOrder: "Order of dates",
    timeZone: "Time zone",
    encoding: "Encoding",
    from: "Format",
    stream: "Stream",
  } satisfies Record<OptionName, string>,
  hints: {
    timeZone: "Where the file was written, such as Europe/Berlin or UTC.",
    encoding: "Such as cp1251 or shift_jis.",
    from: "One of the names above, such as notes.",
    stream: "The conversation that the events belong to.",
  },
  dateOrders: {
    none: "Choose…",
    dmy: "Day, month, year",
    mdy: "Month, day, year",
    ymd: "Year, month, day",
  },
  apply: "Read the file",

  firstRecords: "First records",
  columns: ["Stream", "Time", "Author", "Text"],
  skipped: "Skipped",
  example: (reason: string, example: string) => `${reason}, such as ${example}`,
  refused: (count: number) => `${count.toLocaleString()} ${count === 1 ? "error" : "errors"}`,
  moreProblems: (count: number) => `… and ${count.toLocaleString()} more`,
  start: (count: number, tenant: string) =>
    `Import ${count.toLocaleString()} ${count === 1 ? "record" : "records"} into “${tenant}”`,
  importing: "Importing…",
  result: (recorded: number, known: number, refused: number) =>
    `${recorded.toLocaleString()} recorded, ${known.toLocaleString()} known already, ${refused.toLocaleString()} refused.`,
  showItems: "Show the items",
} as const;
