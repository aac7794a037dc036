import { Link } from "@tanstack/react-router";
import { DocumentVersions as DocumentVersionsQuery, type ListedVersionFragment } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { plainText } from "../../domain/markdown";
import { principalName } from "../../domain/principals";
import { plainHeading } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./document.module.css";
import { PagedList } from "./PagedList";
import { text } from "./text";

const PAGE_SIZE = 10;

/** The versions of a document, newest first, each with who put it and the words that it changed. */
export function DocumentVersions({ id }: { id: string }) {
  const pages = usePages(
    DocumentVersionsQuery,
    { id, asOf: useReadTime().asOf },
    { size: PAGE_SIZE, connection: ({ documents }) => documents.nodes[0]?.versions },
  );
  return (
    <PagedList pages={pages} empty={text.noVersions}>
      <ol className={styles.versions}>
        {pages.rows.map((version, index) => (
          <Version
            key={version.change.position}
            id={id}
            version={version}
            previousTitle={pages.rows[index + 1]?.title ?? version.title}
            isFirst={index === pages.rows.length - 1 && !pages.hasNextPage}
            isCurrent={index === 0}
          />
        ))}
      </ol>
    </PagedList>
  );
}

interface VersionProps {
  id: string;
  version: ListedVersionFragment;
  previousTitle: string;
  isFirst: boolean;
  isCurrent: boolean;
}

function Version({ id, version, previousTitle, isFirst, isCurrent }: VersionProps) {
  const { actor, reason, recordedAt } = version.change;
  return (
    <li>
      <p>
        <strong>{text.versionTitle(version.version)}</strong> <Time value={recordedAt} />{" "}
        {text.by(principalName(actor))}
        {reason && `: ${reason}`}
      </p>
      <p className={styles.muted}>
        {text.versionCounts(version)}
        {!isCurrent && (
          <>
            {" · "}
            {/* A time means the same in each partition, and a position doesn't. */}
            <Link to="/documents/$id" params={{ id }} search={{ asOf: recordedAt }}>
              {text.readVersion}
            </Link>
          </>
        )}
      </p>
      {previousTitle !== version.title && (
        <p>
          {text.newTitle} <WordDiff before={previousTitle} after={version.title} />
        </p>
      )}
      {/* The edits of the first version are the whole document. */}
      {!isFirst && (
        <>
          {version.edits.map((edit) => (
            <Edit key={(edit.after ?? edit.before)?.id} edit={edit} />
          ))}
          {version.hasMoreEdits && <p className={styles.muted}>{text.moreEdits(version.edits.length)}</p>}
        </>
      )}
    </li>
  );
}

function Edit({ edit: { before, after } }: { edit: ListedVersionFragment["edits"][number] }) {
  const oldPath = formatPath(before ?? after);
  const newPath = formatPath(after ?? before);
  const oldText = plainText(before?.text ?? "");
  const newText = plainText(after?.text ?? "");
  return (
    <div className={styles.edit}>
      {(oldPath || newPath) && (
        <p className={styles.muted}>
          <WordDiff before={oldPath} after={newPath} />
        </p>
      )}
      <p>
        {/* If only a link's target or the formatting has changed, the source shows it. */}
        {oldText === newText && before?.text !== after?.text ? (
          <code>
            <WordDiff before={before?.text ?? ""} after={after?.text ?? ""} />
          </code>
        ) : (
          <WordDiff before={oldText} after={newText} />
        )}
      </p>
      {before && (
        <Link to="/consequences/$id" params={{ id: before.id }}>
          {text.oldTextAnswers}
        </Link>
      )}
    </div>
  );
}

function formatPath(section: { headings: readonly string[] } | null): string {
  return section?.headings.map(plainHeading).join(" › ") ?? "";
}
