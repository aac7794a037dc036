import { Link } from "@tanstack/react-router";
import { useEffect, type ReactNode } from "react";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { RebuildStore, ServerState, type ServerStateQuery } from "../../api/operations";
import { CodeText } from "../../ui/CodeText";
import { Section } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import { ConfirmButton } from "../../ui/ConfirmButton";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { text } from "./text";

type State = ServerStateQuery["operations"];

const REFRESH_MS = 5_000;
const STORES = ["graph", "vectors", "texts"];

/** What the server does for this tenant now. */
export function StatePanel() {
  const read = useRead(ServerState, {});
  const { refetch } = read;
  useEffect(() => {
    const timer = setInterval(() => void refetch(), REFRESH_MS);
    return () => clearInterval(timer);
  }, [refetch]);
  return (
    <Loaded read={read} lines={8}>
      {({ operations }) => (
        <div className={styles.panel}>
          <dl className={styles.facts}>
            <Fact name={text.version}>{operations.version}</Fact>
            <Fact name={text.position}>{operations.position.toLocaleString()}</Fact>
            <Fact name={text.pendingEvents}>{operations.pendingEvents.toLocaleString()}</Fact>
            <Fact name={text.embedder}>
              <Model model={operations.embedder} />
            </Fact>
            <Fact name={text.languageModel}>
              <Model model={operations.languageModel} />
            </Fact>
            {operations.modelBacklog && <ModelBacklog backlog={operations.modelBacklog} />}
          </dl>
          {operations.partitions.length > 0 && <Partitions partitions={operations.partitions} />}
          <Workers workers={operations.workers} />
          <SlowQueries queries={operations.slowQueries} />
          <Subscriptions subscriptions={operations.subscriptions} />
          <Backups backups={operations.backups} />
        </div>
      )}
    </Loaded>
  );
}

function Fact({ name, children }: { name: string; children: ReactNode }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function Model({ model: { name, state, problem } }: { model: State["embedder"] }) {
  return (
    <>
      {name ?? text.modelStates.none}
      {name && state !== "ready" && ` (${text.modelStates[state] ?? state})`}
      {problem && <p className={styles.problem}>{problem}</p>}
    </>
  );
}

function ModelBacklog({ backlog }: { backlog: NonNullable<State["modelBacklog"]> }) {
  return (
    <>
      <Fact name={text.waitingEvents}>
        {backlog.waitingEvents.toLocaleString()}
        {backlog.waitingEvents > 0 && text.oldestWaiting(backlog.waitingSeconds)}
      </Fact>
      {backlog.estimatedCalls > 0 && (
        <Fact name={text.unreadMessages}>
          {backlog.unreadMessages.toLocaleString()}
          <p>
            <CodeText>{text.backfillCost(backlog.estimatedCalls, backlog.estimatedInputTokens)}</CodeText>
          </p>
        </Fact>
      )}
    </>
  );
}

function Partitions({ partitions }: { partitions: State["partitions"] }) {
  return (
    <Section title={text.partitions}>
      <Table label={text.partitions} columns={text.partitionColumns}>
        {partitions.map(({ name, load, copyLag, problem }) => (
          <tr key={name}>
            <th scope="row">{text.partitionName(name)}</th>
            {load ? (
              <>
                <td>{load.server ?? text.onlyProcess}</td>
                <td>{load.users.toLocaleString()}</td>
                <td>{load.items.toLocaleString()}</td>
                <td>{load.lastHour.requests.toLocaleString()}</td>
                <td>{text.requestTime(load.lastHour.medianMilliseconds)}</td>
                <td>{text.requestTime(load.lastHour.p95Milliseconds)}</td>
                <td>{load.pendingEvents.toLocaleString()}</td>
              </>
            ) : (
              <td colSpan={text.partitionColumns.length - 2} data-problem>
                {text.unavailablePartition} <CodeText>{problem ?? ""}</CodeText>
              </td>
            )}
            <td>{copyLag === 0 ? text.upToDate : copyLag && text.records(copyLag)}</td>
          </tr>
        ))}
      </Table>
    </Section>
  );
}

function Workers({ workers }: { workers: State["workers"] }) {
  const rebuild = useWrite(RebuildStore);
  return (
    <Section title={text.stores}>
      <Table columns={[text.worker, text.phase, text.behind]} hasActions>
        {workers.map(({ name, phase, lag, problem }) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td data-problem={phase === "FAILED" || undefined}>
              {text.phases[phase]}
              {problem && <p className={styles.problem}>{problem}</p>}
            </td>
            <td>{lag ? text.records(lag) : text.upToDate}</td>
            <td className={styles.rowActions}>
              {STORES.includes(name) && (
                <ConfirmButton
                  label={text.rebuild}
                  title={text.rebuildTitle(name)}
                  onConfirm={async () =>
                    unwrap((await rebuild.mutateAsync({ input: { stores: [name] } })).rebuildStores)
                  }
                >
                  <p>{text.rebuildText}</p>
                </ConfirmButton>
              )}
            </td>
          </tr>
        ))}
      </Table>
    </Section>
  );
}

function SlowQueries({ queries }: { queries: State["slowQueries"] }) {
  return (
    <Section title={text.slowQueries}>
      {queries.length === 0 ? (
        <Empty title={text.noSlowQueries}>
          <p>
            <CodeText>{text.slowQueriesHint}</CodeText>
          </p>
        </Empty>
      ) : (
        <ul className={styles.queries}>
          {queries.map((query) => (
            <li key={`${query.startedAt} ${query.text}`}>
              <code>{query.text}</code>
              <span className={styles.meta}>
                <strong>{`${Math.round(query.milliseconds).toLocaleString()} ms`}</strong>
                {query.rows !== null && (
                  <span>{`${query.rows.toLocaleString()} ${text.rows.toLowerCase()}`}</span>
                )}
                <span>{query.principal}</span>
                <Time value={query.startedAt} />
                <Link to="/query" search={{ q: query.text, view: "plan" }}>
                  {text.plan}
                </Link>
              </span>
            </li>
          ))}
        </ul>
      )}
    </Section>
  );
}

/** The last backup to each place, and the command that makes one. */
function Backups({ backups }: { backups: State["backups"] }) {
  return (
    <Section title={text.backups}>
      {backups.length > 0 && (
        <Table columns={[text.made, text.place, text.missing]}>
          {backups.map((backup) => (
            <tr key={`${backup.place ?? ""} ${backup.createdAt}`}>
              <th scope="row">
                <Time value={backup.createdAt} />
              </th>
              <td className={styles.value}>{backup.place}</td>
              <td>{backup.newerRecords ? text.records(backup.newerRecords) : text.none}</td>
            </tr>
          ))}
        </Table>
      )}
      <p>{backups.length > 0 ? text.nextBackup : text.noBackup}</p>
      <pre>{text.backupCommand}</pre>
      <p className={styles.meta}>{text.backupContent}</p>
    </Section>
  );
}

function Subscriptions({ subscriptions }: { subscriptions: State["subscriptions"] }) {
  return (
    <Section title={text.subscriptions}>
      {subscriptions.length === 0 ? (
        <Empty title={text.noSubscriptions} />
      ) : (
        <Table columns={[text.operation, text.principal, text.count]}>
          {subscriptions.map(({ name, principal, count }) => (
            <tr key={`${name ?? ""} ${principal}`}>
              <th scope="row">{name ?? text.unnamed}</th>
              <td>{principal}</td>
              <td>{count}</td>
            </tr>
          ))}
        </Table>
      )}
    </Section>
  );
}
