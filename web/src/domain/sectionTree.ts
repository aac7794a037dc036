/** Turn a section of a document into a syntax tree that is safe to render, with its links to other documents.
 *
 * HTML becomes text, a picture becomes a link, and only the server's relations and web addresses stay links. */

import type { Link, Nodes, Parent, PhrasingContent, Root, RootContent, Text } from "mdast";
import { toIndex } from "./codePoints";
import { HTML_BREAK, HTML_COMMENT, parseMarkdown, WIKI_LINK, wikiWords } from "./markdown";

export interface LinkTarget {
  documentId: string;
  sectionId: string | null;
}

export interface LinkedSection {
  text: string;
  /** `start` and `end` count code points. */
  links: readonly (LinkTarget & { start: number; end: number })[];
}

/** A link of the server, with the indexes of JavaScript and what is written there. */
interface Span extends LinkTarget {
  from: number;
  to: number;
  source: string;
}

const EXTERNAL_URL = /^(https?:\/\/|mailto:)/i;

/** Return the tree of a section. `definitions` are the document's targets of `[words][label]`, by label.
 *
 * A link to a document has its IDs in `data.hProperties`, and no URL. */
export function buildSectionTree(
  section: LinkedSection,
  definitions: Readonly<Record<string, string>> = {},
): Root {
  const { text } = section;
  const tree = parseMarkdown(text + formatDefinitions(text, definitions));
  if (!tree) return { type: "root", children: [{ type: "code", value: text }] };

  const spans = section.links.map(({ start, end, documentId, sectionId }) => {
    const from = toIndex(text, start);
    const to = toIndex(text, end);
    return { from, to, source: text.slice(from, to), documentId, sectionId };
  });
  new TreeCleaner(spans, definitions).cleanChildren(tree, false);
  return tree;
}

/** Return the definitions that a text uses, without which the parser takes its references for text. */
function formatDefinitions(text: string, definitions: Readonly<Record<string, string>>): string {
  // An open block of code would show them.
  if ((text.match(/^ *(```|~~~)/gm)?.length ?? 0) % 2) return "";
  const labels = [...text.matchAll(/\[([^[\]]+)\]/g)].map((match) => foldLabel(match[1] ?? ""));
  return [...new Set(labels)]
    .filter((label) => Object.hasOwn(definitions, label))
    .map((label) => `\n\n[${label}]: #`)
    .join("");
}

const foldLabel = (label: string) => label.trim().toLowerCase().replace(/\s+/g, " ");
const createText = (value: string): Text => ({ type: "text", value });

function createLink({ documentId, sectionId }: LinkTarget, children: PhrasingContent[]): Link {
  const hProperties = { dataDocument: documentId, dataSection: sectionId ?? undefined };
  return { type: "link", url: "", children, data: { hProperties } };
}

function findRange(node: Nodes): { from: number; to: number } {
  return { from: node.position?.start.offset ?? -1, to: node.position?.end.offset ?? -1 };
}

class TreeCleaner {
  /** The server has one relation for each target, so further links are known by their URL or page. */
  private readonly targets = new Map<string, LinkTarget>();

  constructor(
    private readonly spans: readonly Span[],
    private readonly definitions: Readonly<Record<string, string>>,
  ) {}

  cleanChildren(parent: Parent, isInLink: boolean): void {
    const hasBlocks = ["root", "blockquote", "listItem", "footnoteDefinition"].includes(parent.type);
    parent.children = parent.children.flatMap((child) => this.clean(child, isInLink, hasBlocks));
  }

  private clean(node: RootContent, isInLink: boolean, isBlock: boolean): RootContent[] {
    switch (node.type) {
      case "definition":
        return [];
      case "footnoteDefinition":
        // Its reference is mostly in another section, so it stays where it is written.
        this.cleanChildren(node, false);
        return [{ type: "blockquote", children: [paragraphOf(`[${node.label ?? ""}]`), ...node.children] }];
      case "footnoteReference":
        return [createText(`[${node.label ?? ""}]`)];
      case "html": {
        if (HTML_BREAK.test(node.value)) return isBlock ? [] : [{ type: "break" }];
        const value = node.value.replace(HTML_COMMENT, "");
        // The tags of a link to a document go, and its words become the link.
        if (!value.trim() || this.findSpanAround(node)) return [];
        return [isBlock ? { type: "code", value } : createText(value)];
      }
      case "image":
      case "imageReference": {
        const words = [createText(node.alt ? `Picture: ${node.alt}` : "Picture")];
        const caption: PhrasingContent[] = [{ type: "emphasis", children: words }];
        return isInLink ? caption : linkToWeb(this.readUrl(node), caption);
      }
      case "link":
      case "linkReference": {
        this.cleanChildren(node, true);
        const url = this.readUrl(node);
        const { from, to } = findRange(node);
        const span = this.spans.find((each) => each.from < to && from < each.to);
        const target = this.rememberTarget(url, span);
        return target ? [createLink(target, node.children)] : linkToWeb(url, node.children);
      }
      case "text":
        return isInLink ? [node] : this.linkWords(node);
      default:
        if ("children" in node) this.cleanChildren(node, isInLink);
        return [node];
    }
  }

  private readUrl(node: { url: string } | { identifier: string }): string {
    if ("url" in node) return node.url;
    const label = foldLabel(node.identifier);
    return Object.hasOwn(this.definitions, label) ? (this.definitions[label] ?? "") : "";
  }

  private rememberTarget(name: string, span: Span | undefined): LinkTarget | undefined {
    if (span && name) this.targets.set(name, span);
    return span ?? this.targets.get(name);
  }

  private findSpanAround(node: Nodes): Span | undefined {
    const { from, to } = findRange(node);
    return this.spans.find((span) => span.from <= from && to <= span.to);
  }

  /** Link what Markdown takes for text: the links of a wiki, and those of which a file's reader has left the words. */
  private linkWords(node: Text): PhrasingContent[] {
    const { from, to } = findRange(node);
    const spans = this.spans.filter((span) => span.from < to && from < span.to);
    const parts: PhrasingContent[] = [];
    let index = 0;

    for (const match of node.value.matchAll(WIKI_LINK)) {
      const [source, page = "", words] = match;
      const span = spans.find((each) => readWikiPage(each.source) === page.trim());
      const target = this.rememberTarget(`[[${page}]]`, span);
      const label = createText(wikiWords(page, words));
      parts.push(
        createText(node.value.slice(index, match.index)),
        target ? createLink(target, [label]) : label,
      );
      index = match.index + source.length;
    }
    if (parts.length) return [...parts, createText(node.value.slice(index))];

    const around = this.findSpanAround(node);
    if (around) return [createLink(around, [node])];

    for (const span of spans.toSorted((a, b) => a.from - b.from)) {
      // Escapes make the value shorter than its source, so the words begin at their offset or before it.
      const start = node.value.lastIndexOf(span.source, span.from - from);
      if (start < index) continue;
      parts.push(createText(node.value.slice(index, start)), createLink(span, [createText(span.source)]));
      index = start + span.source.length;
    }
    return [...parts, createText(node.value.slice(index))];
  }
}

/** In a table, the bar after the page is escaped. */
function readWikiPage(source: string): string | undefined {
  return /\[\[([^|\]]+?)\\?[|\]]/.exec(source)?.[1]?.trim();
}

function paragraphOf(value: string) {
  return { type: "paragraph" as const, children: [createText(value)] };
}

/** Any other URL could run a script, or would lead to a page of the console. */
function linkToWeb(url: string, children: PhrasingContent[]): PhrasingContent[] {
  return EXTERNAL_URL.test(url) ? [{ type: "link", url, children }] : children;
}
