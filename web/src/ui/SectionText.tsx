import { Link } from "@tanstack/react-router";
import { toJsxRuntime, type Components } from "hast-util-to-jsx-runtime";
import { toHast } from "mdast-util-to-hast";
import { memo, type ComponentProps, type ReactNode } from "react";
import { Fragment, jsx, jsxs } from "react/jsx-runtime";
import { buildSectionTree, type LinkedSection } from "../domain/sectionTree";
import styles from "./sectionText.module.css";

interface SectionTextProps {
  section: LinkedSection;
  /** The document's targets of `[words][label]`, by label. */
  definitions?: Readonly<Record<string, string>>;
}

type AnchorProps = ComponentProps<"a"> & { "data-document"?: string; "data-section"?: string };

function Anchor({ href, children, "data-document": id, "data-section": section }: AnchorProps) {
  if (id)
    return (
      <Link to="/documents/$id" params={{ id }} search={{ section }}>
        {children}
      </Link>
    );
  return (
    <a href={href} title={href} target="_blank" rel="noopener noreferrer" data-external="">
      {children}
    </a>
  );
}

/** The outline of the page comes from the headings of the sections, not from those within a text. */
function InnerHeading({ children }: { children?: ReactNode }) {
  return (
    <p>
      <strong>{children}</strong>
    </p>
  );
}

// What scrolls must be reachable by keyboard.
const COMPONENTS: Partial<Components> = {
  a: Anchor,
  ...Object.fromEntries(["h1", "h2", "h3", "h4", "h5", "h6"].map((name) => [name, InnerHeading])),
  input: ({ checked }) => <span>{checked ? "☑" : "☐"}</span>,
  pre: ({ children }) => <pre tabIndex={0}>{children}</pre>,
  table: ({ children }) => (
    <div className={styles.table} tabIndex={0}>
      <table>{children}</table>
    </div>
  ),
};

/** The Markdown of a document's section, as React elements. */
export const SectionText = memo(function SectionText({ section, definitions }: SectionTextProps) {
  const tree = toHast(buildSectionTree(section, definitions));
  return (
    <div className={styles.text}>{toJsxRuntime(tree, { Fragment, jsx, jsxs, components: COMPONENTS })}</div>
  );
});
