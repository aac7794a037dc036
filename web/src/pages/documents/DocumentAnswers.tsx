import { getRouteApi } from "@tanstack/react-router";
import { DocumentAnswers as DocumentAnswersQuery } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerList } from "../../ui/Answer";
import { Checkbox } from "../../ui/Field";
import styles from "./document.module.css";
import { PagedList } from "./PagedList";
import { text } from "./text";

const PAGE_SIZE = 25;
const route = getRouteApi("/documents/$id");

/** The answers that relied on any version of a document, newest first. */
export function DocumentAnswers({ id }: { id: string }) {
  const { outdated } = route.useSearch();
  const navigate = route.useNavigate();
  const pages = usePages(
    DocumentAnswersQuery,
    { id, outdated, asOf: useReadTime().asOf },
    { size: PAGE_SIZE, connection: ({ answers }) => answers },
  );
  return (
    <div className={styles.stack}>
      {(outdated || pages.rows.length > 1) && (
        <Checkbox
          isSelected={outdated ?? false}
          onChange={(isOn) => void navigate({ search: { view: "answers", outdated: isOn || undefined } })}
        >
          {text.onlyOutdated}
        </Checkbox>
      )}
      <PagedList pages={pages} empty={outdated ? text.noOutdatedAnswers : text.noAnswers}>
        <AnswerList answers={pages.rows} />
      </PagedList>
    </div>
  );
}
