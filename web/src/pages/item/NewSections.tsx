import { useRead } from "../../api/hooks";
import { NewSections as NewSectionsQuery } from "../../api/operations";
import { plainText } from "../../domain/markdown";
import { splitSection } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./answer.module.css";
import { text } from "./text";

interface NewSectionsProps {
  /** The memory of a section that a later version of its document lacks: its headings, an empty line, and its text. */
  section: string;
  stream: string;
  removedAt: string;
}

/** What a document has got under the same headings since one of its sections was removed. */
export function NewSections({ section, stream, removedAt }: NewSectionsProps) {
  const headings = section.slice(0, section.indexOf("\n") + 1);
  const variables = { stream, headings, since: removedAt, asOf: useReadTime().asOf };
  const sections = useRead(NewSectionsQuery, variables).data?.memories.nodes ?? [];
  if (!sections.length) return null;
  const withoutHeadings = (memory: string | null) => plainText(splitSection(memory ?? "").body);
  return (
    <>
      <p className={styles.small}>{text.newSections}</p>
      <WordDiff
        before={withoutHeadings(section)}
        after={sections.map((each) => withoutHeadings(each.text)).join(" ")}
      />
    </>
  );
}
