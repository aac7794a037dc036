import type { ItemSummaryFragment } from "../../../api/operations";
import { valueText } from "../../../domain/csv";
import { isOwnKind, itemText } from "../../../domain/kinds";
import { isSection, sectionText } from "../../../domain/sections";
import { mainLabel } from "../../../drawing/labels";
import type { ResultRow } from "./rows";

/** An item or a relation in a result: its ID, its kind and its properties. */
export interface ResultNode {
  id: string;
  kind: string;
  [property: string]: unknown;
}

export interface ResultRelation extends ResultNode {
  source: string;
  target: string;
  weight: number;
}

const ITEM_ID = /^(?!rel_)[a-z]{2,8}_[0-9A-HJKMNP-TV-Z]{26}$/;

export const isItemId = (value: unknown): value is string => typeof value === "string" && ITEM_ID.test(value);

export const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export const isNode = (value: unknown): value is ResultNode =>
  isMap(value) && isItemId(value.id) && typeof value.kind === "string";

export const isRelation = (value: unknown): value is ResultRelation =>
  isMap(value) && isItemId(value.source) && isItemId(value.target) && typeof value.kind === "string";

export const isPath = (value: unknown): value is { nodes: ResultNode[]; relations: ResultRelation[] } =>
  isMap(value) &&
  Object.keys(value).join() === "nodes,relations" &&
  Array.isArray(value.nodes) &&
  value.nodes.every(isNode) &&
  Array.isArray(value.relations) &&
  value.relations.every(isRelation) &&
  value.nodes.length === value.relations.length + 1;

/** Return whether a value is a node, a relation or an ID, or has one at any depth. */
export const hasItems = (value: unknown): boolean =>
  isItemId(value) || (typeof value === "object" && value !== null && Object.values(value).some(hasItems));

export const nodeLabel = ({ kind, labels }: { kind: string; labels?: unknown }) =>
  mainLabel(kind, Array.isArray(labels) && labels[0]);

/** Return the properties without the fields that every node or relation has. If names clash, the server lists them apart. */
export function propertiesOf(node: ResultNode): Record<string, unknown> {
  if (isMap(node.properties)) return node.properties;
  const fields = ["id", "kind", ...(isNode(node) ? ["labels"] : ["source", "target"])];
  return Object.fromEntries(Object.entries(node).filter(([name]) => !fields.includes(name)));
}

interface CaptionChoice {
  property: string;
  isKey: boolean;
}

/** Kept beside the nodes, since the rows are shown and exported as the server has sent them. */
const captionChoices = new WeakMap<ResultNode, CaptionChoice | undefined>();

/** Note a result's `captions` for the nodes in its rows, so that `nodeText` finds them. Return the rows. */
export function withCaptions<Rows>(rows: Rows, captions: unknown): Rows {
  if (!isMap(captions)) return rows;
  if (isNode(rows)) captionChoices.set(rows, captions[rows.id] as CaptionChoice | undefined);
  else if (typeof rows === "object" && rows !== null)
    for (const member of Object.values(rows)) withCaptions<unknown>(member, captions);
  return rows;
}

/** Return the text that stands for an item, as on other pages. */
export function nodeText(node: ResultNode): string {
  const { id, kind, labels } = node;
  if (isSection(node) && typeof node.text === "string") return sectionText(node.text);
  if (!isOwnKind(kind))
    return valueText(node.text ?? node.content ?? node.name ?? node.title ?? node.external_key ?? id);
  const choice = captionChoices.get(node);
  return itemText({
    __typename: "CustomItem",
    id,
    kind,
    labels,
    properties: propertiesOf(node),
    captionProperty: choice?.property,
    isCaptionKey: choice?.isKey,
  } as unknown as ItemSummaryFragment);
}

/** What a picture has at most. The layout compares all pairs of nodes. */
export const [MAX_NODES, MAX_RELATIONS] = [300, 1000];

export interface ResultGraph {
  nodes: ResultNode[];
  relations: ResultRelation[];
  /** The IDs of the nodes, and of the ends of the relations. */
  ids: string[];
  /** Whether a limit has left something out. */
  isCut: boolean;
}

/** Return the first nodes and relations in a value, also those in lists, maps and paths, each once. */
export function collectGraph(value: unknown): ResultGraph {
  const [nodes, relations] = [new Map<string, ResultNode>(), new Map<string, ResultRelation>()];
  const ids = new Set<string>();
  let isCut = false;
  function admit(...ends: string[]): boolean {
    const fits = ids.size + ends.filter((id) => !ids.has(id)).length <= MAX_NODES;
    if (fits) for (const id of ends) ids.add(id);
    else isCut = true;
    return fits;
  }
  function visit(member: unknown) {
    if (isNode(member)) {
      if (!nodes.has(member.id) && admit(member.id)) nodes.set(member.id, member);
    } else if (isRelation(member) && typeof member.id === "string") {
      if (relations.has(member.id)) return;
      if (relations.size === MAX_RELATIONS) isCut = true;
      else if (admit(member.source, member.target)) relations.set(member.id, member);
    } else if (typeof member === "object" && member !== null) Object.values(member).forEach(visit);
  }
  visit(value);
  return { nodes: [...nodes.values()], relations: [...relations.values()], ids: [...ids], isCut };
}

/** Return the IDs of the first items in the rows, also of those in lists, maps and paths, each once. */
export function itemIds(rows: readonly ResultRow[], maximum: number): readonly string[] {
  const ids = new Set<string>();
  function visit(value: unknown) {
    if (isItemId(value)) ids.add(value);
    else if (typeof value === "object" && value !== null) Object.values(value).forEach(visit);
  }
  for (const { values } of rows) {
    if (ids.size >= maximum) break;
    visit(values);
  }
  return [...ids].slice(0, maximum);
}
