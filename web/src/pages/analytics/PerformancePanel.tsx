import { useEffect, useState } from "react";
import { useRead } from "../../api/hooks";
import { TenantPerformance, type TenantPerformanceQuery } from "../../api/operations";
import { intervalNamer, utcOffsetAt } from "../../domain/intervals";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import styles from "./analytics.module.css";
import { Charts, Shares, type Series } from "./Charts";
import { text } from "./text";

type Performance = TenantPerformanceQuery["operations"]["performance"];

const REFRESH_MS = 10_000;

/** Throughput, latency, cache hits and the lag of consolidation in this tenant. */
export function PerformancePanel() {
  const read = useRead(TenantPerformance, {});
  const { refetch } = read;
  useEffect(() => {
    const timer = setInterval(() => void refetch(), REFRESH_MS);
    return () => clearInterval(timer);
  }, [refetch]);
  const [nameMinute] = useState(() => intervalNamer("MINUTE", utcOffsetAt(new Date())));
  return (
    <Loaded read={read} lines={8}>
      {({ operations: { pendingEvents, performance } }) => (
        <div className={styles.panel}>
          <Section title={text.lastHour}>
            <p className={styles.note}>{text.performanceHint}</p>
            <Charts
              names={performance.minutes.map(({ start }) => nameMinute(start))}
              series={toSeries(performance)}
            />
          </Section>
          <div className={styles.columns}>
            <Section title={text.caches}>
              <Shares
                rows={performance.caches.map(({ name, hits, misses }) => ({
                  key: name,
                  name: text.cacheNames[name] ?? name,
                  figure: hits + misses ? text.share(hits, hits + misses) : text.noLookups,
                  share: hits ? hits / (hits + misses) : 0,
                }))}
              />
            </Section>
            <Section title={text.consolidation}>
              <p className={styles.figure}>
                <b>{pendingEvents ? text.lag(performance.consolidationLagSeconds) : text.noLag}</b>
              </p>
              <p className={styles.note}>{text.pending(pendingEvents)}</p>
            </Section>
          </div>
        </div>
      )}
    </Loaded>
  );
}

function toSeries({ minutes, lastHour }: Performance): Series[] {
  const latency = (title: string, name: "medianMilliseconds" | "p95Milliseconds"): Series => ({
    title,
    color: "--kind-fact",
    values: minutes.map((minute) => minute[name]),
    total: lastHour[name],
    format: text.milliseconds,
  });
  return [
    {
      title: text.requests,
      color: "--accent",
      values: minutes.map(({ requests }) => requests),
      total: lastHour.requests,
    },
    latency(text.median, "medianMilliseconds"),
    latency(text.p95, "p95Milliseconds"),
  ];
}
