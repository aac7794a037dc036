/** Parse the Markdown of a document's section, and reduce it to the words that a reader sees. */

import type { Nodes, Root } from "mdast";
import { fromMarkdown } from "mdast-util-from-markdown";
import { gfmFromMarkdown } from "mdast-util-gfm";
import { gfm } from "micromark-extension-gfm";

/** A longer text is not parsed: some inputs take quadratic time. A file's sections have at most 12,000 characters. */
const MAX_LENGTH = 16_000;
/** Deeper trees would overflow the stack of whatever walks them. */
const MAX_DEPTH = 50;
const MAX_CACHED_TEXTS = 2_000;

/** `[[Page#Heading|words]]`, or with `!` an embedded page. */
export const WIKI_LINK = /!?\[\[([^[\]|\n]+)(?:\|([^[\]\n]*))?\]\]/g;
export const HTML_COMMENT = /<!--[^]*?-->/g;
export const HTML_BREAK = /^<br\s*\/?>$/i;

/** `[words][label]`, whose definition is in another section. After a letter it is rather an index, as in `a[i][j]`. */
const REFERENCE_LINK = /(?<![\p{L}\p{N}\]])\[([^[\]\n]+)\]\[[^[\]\n]*\]/gu;
const TABLE_ROW = /^\|(.*)\|$/gm;
const CELL_SEPARATOR = " · ";

/** Return the syntax tree of a text; undefined if it is too long or too deeply nested to be shown as Markdown. */
export function parseMarkdown(source: string): Root | undefined {
  if (source.length > MAX_LENGTH) return undefined;
  try {
    const tree = fromMarkdown(source, {
      // One tilde mostly means "about".
      extensions: [gfm({ singleTilde: false })],
      mdastExtensions: [gfmFromMarkdown()],
    });
    return isTooDeep(tree, 0) ? undefined : tree;
  } catch (error) {
    // The parser is recursive too. Firefox calls that overflow an InternalError.
    if (error instanceof Error && ["RangeError", "InternalError"].includes(error.name)) return undefined;
    throw error;
  }
}

function isTooDeep(node: Nodes, depth: number): boolean {
  return (
    depth > MAX_DEPTH || ("children" in node && node.children.some((child) => isTooDeep(child, depth + 1)))
  );
}

/** Return what a wiki shows for a link. */
export function wikiWords(page: string, words: string | undefined): string {
  return words?.trim() || page.split("#").filter(Boolean).join(" › ").trim();
}

const plainTexts = new Map<string, string>();

/** Return a text without its Markdown. Blocks, items of lists and rows of tables have a line each. */
export function plainText(source: string): string {
  let text = plainTexts.get(source);
  if (text === undefined) {
    const tree = parseMarkdown(source);
    text = tree ? readWords(tree) : source;
    // Lists ask for the same texts whenever they are rendered.
    if (plainTexts.size >= MAX_CACHED_TEXTS) plainTexts.clear();
    plainTexts.set(source, text);
  }
  return text;
}

function readWords(node: Nodes): string {
  switch (node.type) {
    case "root":
    case "blockquote":
    case "listItem":
    case "footnoteDefinition":
    case "table":
      return node.children.map(readWords).filter(Boolean).join("\n");
    case "list":
      return node.children
        .map(
          (item, index) =>
            `${node.ordered ? `${String((node.start ?? 1) + index)}.` : "•"} ${readWords(item)}`,
        )
        .join("\n");
    case "tableRow":
      return node.children.map(readWords).filter(Boolean).join(CELL_SEPARATOR);
    case "paragraph":
      // A passage can have rows of a table without its header. Other line breaks only wrap the source.
      return node.children
        .map(readWords)
        .join("")
        .replace(
          TABLE_ROW,
          (_, cells: string) =>
            `${cells
              .trim()
              .split(/\s*\|\s*/)
              .join(CELL_SEPARATOR)}\r`,
        )
        .replace(/(?<!\r)\n/g, " ")
        .replaceAll("\r", "");
    case "text":
      return node.value
        .replace(WIKI_LINK, (_, page: string, words?: string) => wikiWords(page, words))
        .replace(REFERENCE_LINK, "$1");
    case "code":
    case "inlineCode":
      return node.value;
    case "html":
      return HTML_BREAK.test(node.value) ? " " : node.value.replace(HTML_COMMENT, "");
    case "image":
    case "imageReference":
      return node.alt ?? "";
    case "break":
      return " ";
    default:
      return "children" in node ? node.children.map(readWords).join("") : "";
  }
}
