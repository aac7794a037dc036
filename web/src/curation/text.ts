import type { ChangeAction, ErasureReason, UndoOutcome } from "../api/operations";
import type { Action } from "./actions";

/** Texts of the dialogs that change memory. */
export const text = {
  outdatedAnswers: "Answers that will be outdated",
  outdates: (count: number) =>
    count === 1
      ? "One answer cites this or was given it, and will be outdated:"
      : `${count.toLocaleString()} answers cite this or were given it, and will be outdated:`,
  actions: "Edit",
  menu: {
    correct: "Correct…",
    validity: "Change when it is true…",
    link: "Link to another item…",
    replace: "Replace by another…",
    merge: "Merge into another entity…",
    split: "Split…",
    forget: "Forget…",
    restore: "Restore…",
    undo: "Undo the last change…",
    undoRun: "Undo what it made…",
    erase: "Erase…",
  } satisfies Record<Action, string>,
  pin: { action: "Pin", done: "Pinned: every prompt gets it." },
  unpin: { action: "Unpin", done: "Unpinned: only prompts that need it get it." },
  pinWithoutEffect:
    "It is pinned, but not in every prompt. The settings may keep its subject out of prompts.",
  tooManyPins: (limit: number) => `At most ${limit.toLocaleString()} lines can be pinned. Unpin one first.`,
  cancel: "Cancel",
  reason: "Reason",
  reasonHint: "Others see it in the history. Optional.",
  effects: "What changes",
  allEffects: "All changes",
  more: (count: number) => `and ${count.toLocaleString()} more`,
  nothing: "Nothing changes: everything is like this already.",
  unchanged: "Nothing changed: it was like this already.",
  actionLabels: {
    REMEMBERED: "New",
    LINKED: "New",
    CORRECTED: "Changed",
    SUPERSEDED: "Ended",
    FORGOTTEN: "Forgotten",
    ERASED: "Erased",
  } satisfies Record<ChangeAction, string>,

  // Notices after a change
  corrected: "Corrected.",
  linked: "Linked.",
  replaced: "Replaced.",
  merged: "Merged.",
  splitDone: "Split.",
  forgotten: "Forgotten.",
  restored: "Restored.",
  undone: "Undone.",
  redone: "Done again.",
  undo: "Undo",
  redo: "Redo",
  undoKey: "z",
  close: "Close",
  notUndone: "Not undone:",

  // Correct
  correctTitle: "Correct",
  correct: "Correct",
  factObject: "What or whom",
  moreProperties: "More properties",
  listHint: "One on each line.",
  trueOrFalse: "true or false",
  timeHint: "Such as 2026-03-14 or 2026-03-14T09:00:00Z.",
  newerVersion: (actor: string) => `${actor} has changed this since you opened it:`,
  keepMine: "Your text is still here. Correct now replaces the newer version.",
  takeNewer: "Start again from the newer version",

  // Valid time
  validityTitle: "When is it true?",
  validity: "Change",
  validFrom: "True from",
  validTo: "True until",
  validToHint: "Empty if no end is known.",

  // Replace and merge
  replaceTitle: "Replace by another item",
  replace: "Replace",
  replaceHint: "It stays true for the time before, and its history shows what replaced it.",
  replacement: "Replaced by",
  mergeTitle: "Merge into another entity",
  merge: "Merge",
  mergeHint: (name: string) =>
    `Both are the same person, place or thing. “${name}” becomes another name of the entity that you choose.`,
  mergeTarget: "Merge into",

  // Split
  splitTitle: "Split an entity in two",
  split: "Split",
  splitHint: (name: string) =>
    `If “${name}” stands for two different persons, places or things: name the other one, and mark what is about it.`,
  splitName: "Name of the other one",
  splitChoice: "What is about the other one",
  splitEmpty: "Nothing mentions this entity, so there is nothing to split.",

  // Link
  linkTitle: "Link to another item",
  link: "Link",
  relation: "How are they related?",
  linkTarget: "Other item",
  reverse: "The other way round",

  // Forget
  forgetTitle: "Forget",
  forget: "Forget",
  forgetHint:
    "Searches and queries no longer find it, nor what was derived from it alone. Its history stays, and it can be restored.",
  forgetRestatements: "These come from the same sentence, so answers may still contain it. Forget them too?",
  forgetSentences: "Also forget the sentences that tell or repeat it",
  forgetEchoes: "Also forget the sentences that repeat it",

  // Undo and restore
  restoreTitle: "Restore",
  restore: "Restore",
  undoTitle: "Undo a change",
  undoLabels: {
    FORGOTTEN: "Forgotten again",
    REVERTED: "As before",
    RESTORED: "Restored",
  } satisfies Record<UndoOutcome, string>,
  undoDone: "There is nothing left to undo: this has been undone.",
  undoOf: "Undo this change:",

  // Erase
  eraseTitle: "Erase permanently",
  erase: "Erase permanently",
  eraseHint:
    "The content is removed from the memory and from every file, with all that was derived from it alone.",
  eraseIrreversible: "This can't be undone.",
  eraseConfirm: "I have read what will be erased",
  eraseKeep: "Keep the entity, if other texts name it",
  erasureReasons: {
    SELECTED: "Erased",
    IN_STREAM: "Erased: an event of this stream",
    DERIVED: "Erased: derived from this alone",
    UNNAMED: "Erased: no other text names it",
    OTHER_SOURCES: "Stays: has other sources",
    NOT_PERMITTED: "Stays: belongs to others",
    SOURCE: "Stays: this was derived from it",
  } satisfies Record<ErasureReason, string>,
  loses: "loses",
  eraseEmpty: "There is nothing here that you may erase.",
  erased: (count: number) =>
    count === 1 ? "1 item erased." : `${count.toLocaleString()} items and relations erased.`,
  purged: "No file of this tenant holds the content any more.",
  notPurged: "The server is still removing the content from its files, and continues by itself.",
  receiptPosition: (position: number) => `Journal position: ${String(position)}.`,

  // Choosing an item
  find: "Search by text, name or id",
  findById: "Paste an id, or choose a partition to search",
  finding: "Searching…",
  findNone: "Nothing found. Try other words, or paste an id.",
  other: "Choose another one",
} as const;
