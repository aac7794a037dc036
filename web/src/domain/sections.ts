/** The sections of documents as texts of one piece, for hits, lists and comparisons. */

import { toCodePoints } from "./codePoints";
import { plainText } from "./markdown";

const DOCUMENT_ROLE = "document";

/** Return whether an item is the memory or the event of a section. */
export function isSection(item: object): boolean {
  return "role" in item && item.role === DOCUMENT_ROLE;
}

/** Return whether the metadata of a stream makes it a document with versions. */
export function isDocument(stream: { metadata: unknown } | null | undefined): boolean {
  const metadata = stream?.metadata;
  return typeof metadata === "object" && metadata !== null && "memql_document" in metadata;
}

/** Split the text of a section's memory, which begins with a line of its title and headings. */
export function splitSection(memory: string): { path: string; body: string } {
  const [header = "", path = ""] = /^([^\n]+)\n\n/.exec(memory) ?? [];
  return { path, body: memory.slice(header.length) };
}

/** Return `Returns › Time limit: Within 14 days.` for the text of a section's memory. */
export function sectionText(memory: string): string {
  const { path, body } = splitSection(memory);
  return path ? `${plainHeading(path)}: ${plainText(body)}` : plainText(body);
}

/** Return the content of an event as people read it. */
export function turnText(event: { role: string | null; content: string | null }): string {
  const content = event.content ?? "";
  return isSection(event) ? plainText(content) : content;
}

/** Return a heading without its Markdown. The mark keeps "1. Install" from being read as a list. */
export function plainHeading(heading: string): string {
  return plainText(`# ${heading}`);
}

/** Return the words of a passage of a section's memory, without the headings. `start` counts code points. */
export function sectionExcerpt(
  memory: string,
  passage: { text: string; start: number },
): { text: string; isStart: boolean } {
  const { body } = splitSection(memory);
  const bodyStart = toCodePoints(memory, memory.length - body.length);
  const words = [...passage.text].slice(Math.max(bodyStart - passage.start, 0)).join("");
  return { text: plainText(words || body), isStart: passage.start <= bodyStart };
}

/** Return a context's line for a section without its Markdown. The server has indented its further lines. */
export function plainContextLine(line: string): string {
  const [start = "", label = "", path] = /^(\[\w+\] )(?:§ (.*?): )?/.exec(line) ?? [];
  const body = line.slice(start.length);
  const indent = Math.min(...[...body.matchAll(/\n( *)\S/g)].map((match) => match[1]?.length ?? 0));
  const source = body.replace(/\n( *)/g, (_, spaces: string) => `\n${spaces.slice(indent)}`);
  const heading = path === undefined ? "" : `§ ${plainHeading(path)}: `;
  return label + heading + plainText(source).replaceAll("\n", "\n  ");
}
