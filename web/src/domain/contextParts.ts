/** A numbered line of a context with its notes, or without `label` the headings between such lines. */
export interface ContextPart {
  label?: string;
  text: string;
}

/** Split the text of a context into parts that, joined by line breaks, are that text again. The server indents the
 * further lines of a message, so that none of them can pass for a numbered line. */
export function splitContext(text: string): ContextPart[] {
  if (!text) return [];
  return text.split(/\n(?! )/).map((part) => ({ label: /^\[([PS]?\d+)\] /.exec(part)?.[1], text: part }));
}
