import { principalName } from "../../domain/principals";
import type { ProposalGroup } from "../../domain/proposals";

export const text = {
  title: "Review",
  groups: {
    pleas: "Users asked to forget",
    contradictions: "Contradictions",
    claims: "Texts that disagree with your data",
    doubts: "Read from texts, but not confirmed",
    duplicates: "Duplicates",
    names: "The same under two names",
    replacements: "Newer versions",
    corrections: "Corrections",
    work: "Tasks and goals",
    knowledge: "New knowledge",
    links: "Links",
    forgetting: "To forget",
    others: "Others",
  } satisfies Record<ProposalGroup, string>,
  waiting: (count: number) =>
    count === 1 ? "1 proposal waits." : `${count.toLocaleString()} proposals wait.`,
  first: (count: number) => `These are the first ${count.toLocaleString()}; the others follow.`,
  keys: "Keys",
  keyHints: [
    ["↑ ↓", "move"],
    ["a", "accept"],
    ["x", "reject"],
    ["s", "select"],
    ["z", "undo"],
  ],
  accept: "Accept",
  reject: "Reject",
  accepted: (count: number) => (count === 1 ? "Accepted." : `${count.toLocaleString()} accepted.`),
  rejected: (count: number) => (count === 1 ? "Rejected." : `${count.toLocaleString()} rejected.`),
  select: (name: string) => `Select “${name}”`,
  selectGroup: "Select all",
  selected: (count: number) => `${count.toLocaleString()} selected`,
  clear: "Clear the selection",
  reason: "Reason",
  reasonHint: "Reason (optional)",
  evidence: "Evidence",
  noEvidence: "The proposal names no source.",
  moreEvidence: (count: number) => `and ${count.toLocaleString()} more sources`,
  in: "in",
  readAs: "Read as",
  by: "proposed by",
  ownership: (owner: string, domain: string | null) =>
    `Owner: ${principalName(owner)}${domain ? `, domain: ${domain.toLowerCase()}` : ""}`,
  consolidation: "proposed by MemQL",
  change: "What it would change",
  confidence: (value: number) => `${Math.round(value * 100).toLocaleString()} % sure`,
  past: "This shows what waited then. Go back to now to decide.",

  erase: (count: number) =>
    `Erase ${count === 1 ? "1 hidden message" : `${count.toLocaleString()} hidden messages`}`,
  hidden:
    "Contexts no longer have what the user asked to forget. If you reject the erasure, it stays hidden.",
  restore: "Restore…",
  moreTexts: (count: number) => `and ${count.toLocaleString()} more`,

  // Sentences for the changes, around the items
  merge: ["Merge ", " into ", ""],
  replace: ["Replace ", " by ", ""],
  forget: ["Forget ", ""],
  correct: ["Correct ", ""],
  confirm: ["Confirm ", ""],
  link: ["Link ", " to ", " as ", ""],
  unlink: ["Remove the link ", " ", " ", ""],
  create: {
    recordEvents: "Record:",
    remember: "Remember:",
    rememberFact: "Remember the fact:",
    rememberInsight: "Remember the insight:",
    rememberEntity: "Create the entity:",
    rememberTask: "Create the task:",
    rememberGoal: "Create the goal:",
    forgetRelation: "Remove a link:",
  } as Readonly<Record<string, string>>,

  empty: "Nothing waits for a decision.",
  emptyHint:
    "MemQL proposes a change where it isn't certain: a task when somebody says “I'll send it by Friday”, or that two names mean the same person. Agents and people propose changes with the mutation propose. Each waits here until somebody accepts or rejects it.",
} as const;
