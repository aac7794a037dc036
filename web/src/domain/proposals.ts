import { propertyLabel } from "./properties";

/** A proposed change: the mutation that would be run, and its input. */
export interface ProposedChange {
  category: string | null;
  command: string | null;
  input: unknown;
}

export type ProposalGroup =
  | "pleas"
  | "contradictions"
  | "claims"
  | "doubts"
  | "duplicates"
  | "names"
  | "replacements"
  | "corrections"
  | "work"
  | "knowledge"
  | "links"
  | "forgetting"
  | "others";

const GROUP_BY_CATEGORY: Readonly<Record<string, ProposalGroup>> = {
  plea: "pleas",
  contradiction: "contradictions",
  claim: "claims",
  duplicate: "duplicates",
  alias: "names",
};
const GROUP_BY_COMMAND: Readonly<Record<string, ProposalGroup>> = {
  supersedeItem: "replacements",
  correctItem: "corrections",
  correctRelation: "corrections",
  rememberTask: "work",
  rememberGoal: "work",
  recordEvents: "knowledge",
  remember: "knowledge",
  rememberFact: "knowledge",
  rememberInsight: "knowledge",
  rememberEntity: "knowledge",
  link: "links",
  forgetItem: "forgetting",
  forgetRelation: "forgetting",
};

/** Return whether a proposal lets a doubtful claim count. It does so by giving the claim the key of its node. */
export function isConfirmation({ category, command, input }: ProposedChange): boolean {
  const changedNames = Object.keys(inputFields(inputFields(input).set));
  return category === "claim" && command === "correctItem" && changedNames.join() === "subject_key";
}

/** Return the group in which a proposal is listed: by its category if that is known, else by what it does. */
export function proposalGroup(proposal: ProposedChange): ProposalGroup {
  const { category, command } = proposal;
  if (isConfirmation(proposal)) return "doubts";
  return GROUP_BY_CATEGORY[category ?? ""] ?? GROUP_BY_COMMAND[command ?? ""] ?? "others";
}

const REFERENCES = ["id", "by", "source", "target", "subject", "objectEntity", "partOf", "stream"];
const STREAM_ID = /^str_[0-9A-Z]{26}$/;

/** Return the id or the key in a reference, which the input of a proposal has as text or as an object. */
export function referenceText(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value !== "object" || value === null) return undefined;
  const { id, key } = value as { id?: unknown; key?: unknown };
  return typeof id === "string" ? id : typeof key === "string" ? key : undefined;
}

/** Return the fields of the input of a proposal. */
export function inputFields(input: unknown): Record<string, unknown> {
  return typeof input === "object" && input !== null ? (input as Record<string, unknown>) : {};
}

/** Return the texts that a proposal would add, as they are in its input. Its own text may say something else, and whoever
 * proposes it need not be trusted. */
export function addedTexts({ command, input }: ProposedChange): string[] {
  const fields = inputFields(input);
  if (command === "recordEvents" && Array.isArray(fields.events))
    return fields.events.map((event) => {
      const { author, content } = inputFields(event);
      return [author, content].filter((part) => typeof part === "string").join(": ");
    });
  if (command === "rememberFact" && !fields.text) {
    const parts = [referenceText(fields.subject), fields.predicate, fields.qualifier, fields.object];
    return [parts.filter((part) => typeof part === "string").join(" ")];
  }
  const text = fields.text ?? fields.title ?? fields.name;
  return command?.startsWith("remember") && typeof text === "string" ? [text] : [];
}

/** Return to whom the items that a proposal creates would belong, and who would see them; null if it creates none, or if
 * an existing stream decides that. */
export function resultOwnership(
  proposal: ProposedChange & { owner: string },
): { owner: string; domain: string } | null {
  const fields = inputFields(proposal.input);
  const isRecording = proposal.command === "recordEvents";
  if (!isRecording && !proposal.command?.startsWith("remember")) return null;
  const stream = inputFields(fields.stream);
  if (isRecording && (stream.id || STREAM_ID.test(String(fields.stream)))) return null;
  const owner = isRecording ? stream.owner : fields.owner;
  const domain = stream.domain ?? fields.domain;
  return {
    owner: typeof owner === "string" ? owner : proposal.owner,
    domain: typeof domain === "string" ? domain.toUpperCase() : "USER",
  };
}

/** Return the ids of the messages that a proposal would erase. They are hidden already. */
export function erasedIds({ command, input }: ProposedChange): string[] {
  const { ids } = inputFields(inputFields(input).selection);
  return command === "erase" && Array.isArray(ids) ? ids.map(String) : [];
}

/** Return the ids of all items that a proposal changes or leads to. */
export function referencedIds(proposal: ProposedChange): string[] {
  const fields = inputFields(proposal.input);
  const ids = REFERENCES.map((name) => referenceText(fields[name])).filter((id) => id !== undefined);
  return [...ids, ...erasedIds(proposal)];
}

/** Return the properties that a new item would get, beside its text, in words. */
export function describedFields(input: unknown): { label: string; value: string }[] {
  const shown = ["assignee", "dueAt", "category", "importance", "priority"];
  return Object.entries(inputFields(input))
    .filter(([name, value]) => shown.includes(name) && value !== null)
    .map(([name, value]) => ({
      label: propertyLabel(name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)),
      value: String(value),
    }));
}
