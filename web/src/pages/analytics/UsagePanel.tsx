import { getRouteApi, Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { Analytics, type AnalyticsQuery, type CountsFragment } from "../../api/operations";
import { intervalNamer, startOfLastDays, utcOffsetAt } from "../../domain/intervals";
import { useScope } from "../../shell/session";
import { Select } from "../../ui/Field";
import { ItemLink, ItemList, ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import styles from "./analytics.module.css";
import { Charts, NumberTable, Shares, type Series, type Share } from "./Charts";
import type { AnalyticsSearch } from "./route";
import { text } from "./text";

type Figures = AnalyticsQuery["analytics"];

const USER_COUNTS = ["events", "memories", "facts", "answers", "searches"] as const;

const route = getRouteApi("/analytics");

/** The figures of a period, and the use of the current memories. */
export function UsagePanel() {
  const { days, by } = route.useSearch();
  const navigate = route.useNavigate();
  const change = (search: AnalyticsSearch) => void navigate({ search: (old) => ({ ...old, ...search }) });
  const [now] = useState(() => new Date());
  const utcOffset = utcOffsetAt(now);
  const from = days ? startOfLastDays(days, now, utcOffset) : null;
  const read = useRead(Analytics, { from, utcOffset, by: by ? "RECORDED_AT" : "VALID_FROM" } as const);
  return (
    <div className={styles.panel}>
      <div className={styles.filters}>
        <Select
          label={text.period}
          options={text.periods}
          value={String(days ?? 0) as keyof typeof text.periods}
          onChange={(value) => change({ days: Number(value) || undefined })}
        />
        <Select
          label={text.by}
          options={text.times}
          value={by ?? "happened"}
          onChange={(value) => change({ by: value === "recorded" ? value : undefined })}
        />
      </div>
      <Loaded read={read} lines={12}>
        {({ analytics }) => (
          <>
            <Section title={text.overTime[analytics.interval]}>
              <Charts
                names={analytics.series
                  .map(({ start }) => start)
                  .map(intervalNamer(analytics.interval, utcOffset))}
                series={toSeries(analytics.series)}
              />
            </Section>
            <div className={styles.columns}>
              <Rankings {...analytics} />
              <Coverage {...analytics.embeddings} />
              <MemoryUse {...analytics.memoryUse} />
            </div>
          </>
        )}
      </Loaded>
    </div>
  );
}

function toSeries(counts: readonly CountsFragment[]): Series[] {
  const values = (name: Exclude<keyof CountsFragment, "start">) => counts.map((each) => each[name]);
  const part = (name: "emptySearches" | "wrongAnswers" | "outputTokens") => ({
    title: text[name],
    values: values(name),
  });
  const tokens = counts.map(({ inputTokens, outputTokens }) => inputTokens + outputTokens);
  return [
    { title: text.events, color: "--kind-event", values: values("events") },
    { title: text.memories, color: "--kind-memory", values: values("memories") },
    { title: text.facts, color: "--kind-fact", values: values("facts") },
    { title: text.searches, color: "--accent", values: values("searches"), part: part("emptySearches") },
    { title: text.answers, color: "--accent", values: values("answers"), part: part("wrongAnswers") },
    { title: text.modelCalls, color: "--kind-entity", values: values("modelCalls") },
    { title: text.tokens, color: "--kind-entity", values: tokens, part: part("outputTokens") },
  ];
}

function Rankings({ streams, authors, users }: Figures) {
  return (
    <>
      <EventRanking
        title={text.streams}
        rows={streams.map(({ stream, events }) => ({
          key: stream.id,
          name: <ItemLink item={stream} />,
          events,
        }))}
      />
      <EventRanking
        title={text.authors}
        rows={authors.map(({ author, events }) => ({ key: author, name: author, events }))}
      />
      <Section title={text.users}>
        {users.length ? (
          <NumberTable
            label={text.users}
            columns={[text.user, ...USER_COUNTS.map((name) => text[name])]}
            rows={users.map((user) => [
              user.principal,
              ...USER_COUNTS.map((name) => user[name].toLocaleString()),
            ])}
          />
        ) : (
          <p className={styles.note}>{text.nothing}</p>
        )}
      </Section>
    </>
  );
}

function EventRanking({
  title,
  rows,
}: {
  title: string;
  rows: (Pick<Share, "key" | "name"> & { events: number })[];
}) {
  const highest = rows[0]?.events;
  return (
    <Section title={title}>
      {highest ? (
        <Shares
          rows={rows.map((row) => ({
            ...row,
            figure: text.eventCount(row.events),
            share: row.events / highest,
          }))}
        />
      ) : (
        <p className={styles.note}>{text.nothing}</p>
      )}
    </Section>
  );
}

function Coverage({ memories, model, embedded, models }: Figures["embeddings"]) {
  const row = (name: string, count: number): Share => ({
    key: name,
    name: name === model ? text.serverModel(name) : name,
    figure: text.share(count, memories),
    share: memories ? count / memories : 0,
  });
  const others = models.filter((each) => each.model !== model).map((each) => row(each.model, each.memories));
  return (
    <Section title={text.embeddings}>
      <p className={styles.note}>{model ? text.embeddingsHint : text.noEmbedder}</p>
      <Shares rows={model ? [row(model, embedded), ...others] : others} />
    </Section>
  );
}

function MemoryUse({ memories, neverUsedCount, mostUsed, neverUsed }: Figures["memoryUse"]) {
  const rules = useScope("ADMIN") && (
    <Link to="/operate" search={{ tab: "retention" }}>
      {text.forget}
    </Link>
  );
  return (
    <>
      <Section title={text.mostUsed}>
        <p className={styles.note}>{text.useHint}</p>
        {mostUsed.length ? (
          <ul className={styles.list}>
            {mostUsed.map((memory) => (
              <ItemRow key={memory.id} item={memory} time={null}>
                <strong>{text.uses(memory.usage.searchCount, memory.usage.citeCount)}</strong>
              </ItemRow>
            ))}
          </ul>
        ) : (
          <p>{text.noneUsed}</p>
        )}
      </Section>
      <Section title={text.neverUsed} actions={rules}>
        <p className={styles.note}>{text.neverUsedCount(neverUsedCount, memories)}</p>
        {neverUsed.length > 0 && <ItemList items={neverUsed} />}
      </Section>
    </>
  );
}
