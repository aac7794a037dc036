/** The headings of a document: those to show above a section, and those to list as its contents. */

interface Heading {
  text: string;
  /** Depth below the title, from 1. */
  level: number;
}

/** Headings of other parts of a long document that the contents list at most. */
const MAX_OTHER_HEADINGS = 200;

/** Return the headings of a section from the first one that the section before it lacks. */
export function listNewHeadings(headings: readonly string[], previous: readonly string[]): Heading[] {
  const start = headings.findIndex((text, index) => text !== previous[index]);
  return start < 0 ? [] : headings.map((text, index) => ({ text, level: index + 1 })).slice(start);
}

/** Return all headings of the shown sections, and of the others as many levels as fit. If even the top level has too
 * many, they are thinned out evenly, so that each part stays within reach. */
export function shortenOutline<Entry extends Heading & { sectionId: string }>(
  outline: readonly Entry[],
  shownIds: ReadonlySet<string>,
): Entry[] {
  let others = outline.filter(({ sectionId }) => !shownIds.has(sectionId));
  for (let depth = 5; depth >= 1 && others.length > MAX_OTHER_HEADINGS; depth -= 1) {
    const upper = others.filter(({ level }) => level <= depth);
    // Below a single heading, such as a second title, the next level is the top one.
    if (upper.length < 2) break;
    others = upper;
  }

  const step = Math.ceil(others.length / MAX_OTHER_HEADINGS);
  const listed = new Set(others.filter((_, index) => index % step === 0));
  return outline.filter((heading) => shownIds.has(heading.sectionId) || listed.has(heading));
}
