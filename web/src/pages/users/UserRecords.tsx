import { Link } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import {
  FirstMessage,
  UserAnswers,
  UserConversations,
  UserFacts,
  type ItemFilter,
  type Lifecycle,
} from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerList } from "../../ui/Answer";
import { Section } from "../../ui/Page";
import { Time } from "../../ui/Time";
import { itemTitle } from "../../domain/kinds";
import { FactLine, findEarlierWording } from "./FactLine";
import { FoldedList, PagedSection } from "./PagedSection";
import { text } from "./text";
import styles from "./users.module.css";

const PAGE_SIZE = 6;

const DOUBTED: ItemFilter = { relations: { kinds: ["POSSIBLY_OUTDATED_BY"], direction: "OUT", some: {} } };

/** The answers and facts of a user that may be wrong. */
export function Doubts({ user }: { user: string }) {
  return (
    <>
      <Answers user={user} title={text.outdatedAnswers} outdated />
      <Facts user={user} title={text.doubted} filter={DOUBTED} />
    </>
  );
}

/** The facts, conversations and answers of a user. */
export function UserRecords({ user }: { user: string }) {
  return (
    <>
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
  const total = pages.first?.items.totalCount;
  const lines = pages.rows.map((fact) => {
    if (fact.__typename !== "Fact") return null;
    const earlier = findEarlierWording(fact);
    return (
      <FactLine key={fact.id} fact={fact}>
        {earlier && (
          <p className={styles.note}>
            {text.correctedFrom} {earlier}
          </p>
        )}
      </FactLine>
    );
  });
  return lifecycle !== "CURRENT" && total ? (
    <Section title={title}>
      <FoldedList summary={text.facts} pages={pages} total={total}>
        {lines}
      </FoldedList>
    </Section>
  ) : (
    <PagedSection title={title} pages={pages} total={total}>
      <ul>{lines}</ul>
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
          <li key={stream.id} className={styles.fact}>
            <div>
              <Link to="/item/$id" params={{ id: stream.id }}>
                {itemTitle(stream)}
              </Link>{" "}
              <span className={styles.note}>
                {text.messages(stream.eventCount)}
                {stream.lastEventAt && (
                  <>
                    , <Time value={stream.lastEventAt} />
                  </>
                )}
              </span>
              <Opening user={user} stream={stream.id} />
            </div>
          </li>
        ))}
      </ul>
    </PagedSection>
  );
}

/** The first line of a conversation, whose key seldom says what it is about. */
function Opening({ user, stream }: { user: string; stream: string }) {
  const read = useRead(FirstMessage, { stream, ...useReadTime() }, { user });
  return <p className={styles.opening}>{read.data?.events.nodes[0]?.content}</p>;
}
