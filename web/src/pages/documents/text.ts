const counted = (count: number, one: string, many: string) =>
  `${count.toLocaleString()} ${count === 1 ? one : many}`;

export const text = {
  title: "Documents",
  count: (count: number) => counted(count, "document", "documents"),
  find: "Find by title or key",
  none: "There are no documents.",
  noneHint: "Add a policy or a manual here, or keep a folder current with `memql import --sync FOLDER`.",
  more: "Show more",
  forOrganization: "for the organization",
  forOwner: (owner: string) => `for ${owner}`,
  always: "In every context",
  isAlways: "in every context",
  version: (version: number) => `version ${String(version)}`,
  sections: (count: number) => counted(count, "section", "sections"),
  remove: "Remove",
  removeTitle: (title: string) => `Remove “${title}”?`,
  removeText:
    "Its sections leave searches and contexts, and answers that relied on them become outdated. Its history stays.",
  inCollection: (collection: string) =>
    `It belongs to ${collection}. If that is a folder, its next sync puts the file again.`,
  removed: (title: string) => `Removed “${title}”.`,
  saved: (key: string, added: number, kept: number, removed: number) =>
    `Saved “${key}”: ${counted(added, "section", "sections")} added, ${kept.toLocaleString()} kept, ${removed.toLocaleString()} removed.`,
  outdated: (count: number) => `${counted(count, "answer is", "answers are")} now outdated.`,
  // The work after a large sync
  foundByWords: "All sections are found by their words. The rest follows in the background.",
  vectors: "Vectors",
  entities: "Entities, facts and links",
  sectionsDone: (done: number, count: number) =>
    `${done.toLocaleString()} of ${counted(count, "section", "sections")}`,
  timeLeft: (seconds: number) =>
    seconds < 60
      ? "Less than a minute is left."
      : `About ${counted(Math.round(seconds / 60), "minute is", "minutes are")} left.`,
  waits: (problem: string) => `The work waits: ${problem}`,
  // The page of a document
  document: "Document",
  text: "Text",
  contents: "Contents",
  page: (page: number) => `Page ${String(page)}`,
  part: (number: number, count: number) => `Part ${String(number)} of ${String(count)}`,
  partsAbove: "Parts",
  partsBelow: "Parts, after the text",
  previous: "Previous",
  next: "Next",
  noSections: "All sections of this document are forgotten.",
  sectionMemory: "The memory of this section",
  sectionGone: "That section is not in this version.",
  sectionHistory: "See what it said",
  linksHere: (count?: number) => (count ? `Links here (${count.toLocaleString()})` : "Links here"),
  noLinks: "No other document links here.",
  versions: "Versions",
  noVersions: "There are no versions.",
  versionTitle: (version: number) => `Version ${String(version)}`,
  by: (actor: string) => `by ${actor}`,
  versionCounts: (version: { addedSections: number; removedSections: number; movedSections: number }) =>
    [
      version.addedSections && `${counted(version.addedSections, "section", "sections")} added`,
      version.removedSections && `${counted(version.removedSections, "section", "sections")} removed`,
      version.movedSections && `${counted(version.movedSections, "section", "sections")} moved`,
    ]
      .filter(Boolean)
      .join(", ") || "The same sections",
  readVersion: "Read this version",
  newTitle: "Title:",
  moreEdits: (count: number) => `These are the first ${String(count)} changes.`,
  oldTextAnswers: "Answers that relied on the old text",
  answers: (count?: number, outdated?: number) =>
    count
      ? `Answers (${count.toLocaleString()}${outdated ? `, ${outdated.toLocaleString()} outdated` : ""})`
      : "Answers",
  claims: (count?: number) => (count ? `Extracted (${count.toLocaleString()})` : "Extracted"),
  onlyOutdated: "Only outdated answers",
  noAnswers: "No answer that you may see has relied on this document.",
  noOutdatedAnswers: "None of these answers is outdated.",
  // The dialog
  add: "Add a document",
  replace: "New version",
  replaceTitle: (title: string) => `New version of “${title}”`,
  choose: "Choose a file",
  formats: "Markdown, text, PDF, DOCX, XLSX, PPTX, ODT, HTML, RST, or a picture of text",
  useText: "Write a text instead",
  content: "Or write a text",
  contentHint: "Markdown or plain text.",
  key: "Key",
  keyHint: "A name that stays the same for all versions.",
  replaces: (title: string) => `“${title}” has this key, and will be replaced.`,
  audience: "For",
  audiences: { USER: "Only me", ORGANIZATION: "The whole organization" },
  save: "Save",
  unreadable: "The file can't be read. Choose it again.",
} as const;
