import type { ReactNode } from "react";
import type { ApiError } from "../../api/errors";
import {
  UserAnswers,
  UserConversations,
  UserFacts,
  type ItemFilter,
  type Lifecycle,
} from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerList } from "../../ui/Answer";
import { Button } from "../../ui/Button";
import { ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import { FactLine } from "./FactLine";
import { text } from "./text";
import styles from "./users.module.css";

const PAGE_SIZE = 6;

const DOUBTED: ItemFilter = { relations: { kinds: ["POSSIBLY_OUTDATED_BY"], direction: "OUT", some: {} } };

/** The answers, facts and conversations of a user. What may be wrong comes first. */
export function UserRecords({ user }: { user: string }) {
  return (
    <>
      <Answers user={user} title={text.outdatedAnswers} outdated />
      <Facts user={user} title={text.doubted} filter={DOUBTED} />
      <Facts user={user} title={text.latest} />
      <Facts user={user} title={text.ended} lifecycle="ENDED" />
      <Facts user={user} title={text.forgotten} lifecycle="FORGOTTEN" />
      <Conversations user={user} />
      <Answers user={user} title={text.answers} outdated={false} />
    </>
  );
}

interface FactsProps {
  user: string;
  title: string;
  filter?: ItemFilter;
  lifecycle?: Lifecycle;
}

function Facts({ user, title, filter, lifecycle = "CURRENT" }: FactsProps) {
  const where = { ...filter, owner: { eq: user } };
  const order = lifecycle === "ENDED" ? "VALID_TO" : "RECORDED_AT";
  const pages = usePages(
    UserFacts,
    { where, lifecycle: [lifecycle], order, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.items },
  );
  return (
    <PagedSection title={title} pages={pages} total={pages.first?.items.totalCount}>
      <ul>
        {pages.rows.map((fact) => {
          if (fact.__typename !== "Fact") return null;
          const wordings = fact.history.map((version) => ("text" in version ? version.text : null));
          const earlier = wordings.findLast((wording) => wording !== fact.text);
          return (
            <FactLine key={fact.id} fact={fact}>
              {earlier && (
                <p className={styles.note}>
                  {text.correctedFrom} {earlier}
                </p>
              )}
            </FactLine>
          );
        })}
      </ul>
    </PagedSection>
  );
}

function Answers({ user, title, outdated }: { user: string; title: string; outdated: boolean }) {
  const pages = usePages(
    UserAnswers,
    { user, outdated, asOf: useReadTime().asOf },
    { user, size: PAGE_SIZE, connection: (result) => result.answers },
  );
  return (
    <PagedSection title={title} pages={pages} total={pages.first?.answers.totalCount}>
      <AnswerList answers={pages.rows} />
    </PagedSection>
  );
}

function Conversations({ user }: { user: string }) {
  const pages = usePages(
    UserConversations,
    { user, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.streams },
  );
  return (
    <PagedSection title={text.conversations} pages={pages} total={pages.first?.streams.totalCount}>
      <ul>
        {pages.rows.map((stream) => (
          <ItemRow key={stream.id} item={stream} time={stream.lastEventAt}>
            <span>{text.messages(stream.eventCount)}</span>
          </ItemRow>
        ))}
      </ul>
    </PagedSection>
  );
}

interface PagedSectionProps {
  title: string;
  pages: { error: ApiError | null; hasNextPage: boolean; fetchNextPage: () => unknown };
  total?: number;
  children: ReactNode;
}

/** A list with its heading and a button for more. An empty one is left out. */
function PagedSection({ title, pages, total = 0, children }: PagedSectionProps) {
  if (!total && !pages.error) return null;
  return (
    <Section title={title}>
      {children}
      {pages.error && <ErrorPanel error={pages.error} />}
      {pages.hasNextPage && (
        <p>
          <Button onPress={() => void pages.fetchNextPage()}>{text.more(total)}</Button>
        </p>
      )}
    </Section>
  );
}
