import { UserInsights, type ItemOrder } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { formatAmount } from "../../domain/amounts";
import { calendarDay } from "../../domain/dates";
import { useReadTime } from "../../shell/useReadTime";
import { Time } from "../../ui/Time";
import { PagedSection } from "./PagedSection";
import { text } from "./text";
import { TrackedLine } from "./TrackedLine";

const PAGE_SIZE = 5;

/** What a user spent or measured, the latest day first. */
export function Amounts({ user }: { user: string }) {
  const pages = useInsights(user, "amount", [
    { property: "day", direction: "DESC" },
    { field: "VALID_FROM", direction: "DESC" },
  ]);
  return (
    <PagedSection title={text.amounts} pages={pages} total={pages.first?.insights.totalCount}>
      <ul>
        {pages.rows.map((amount) => (
          <TrackedLine
            key={amount.id}
            item={amount}
            title={
              [amount.value === null ? "" : formatAmount(amount.value, amount.unit), amount.title]
                .filter(Boolean)
                .join(" · ") || amount.id
            }
            note={amount.day && calendarDay(amount.day, "UTC")}
          />
        ))}
      </ul>
    </PagedSection>
  );
}

/** The matters that a user has talked about in several conversations, the last changed first. */
export function Threads({ user }: { user: string }) {
  const pages = useInsights(user, "thread", [{ field: "RECORDED_AT", direction: "DESC" }]);
  return (
    <PagedSection title={text.threads} pages={pages} total={pages.first?.insights.totalCount}>
      <ul>
        {pages.rows.map((thread) => {
          const last = thread.sentences.at(-1);
          return (
            <TrackedLine
              key={thread.id}
              item={thread}
              title={thread.title ?? thread.id}
              note={
                last && (
                  <>
                    {text.lastSaid} <Time value={last.saidAt} />
                  </>
                )
              }
            >
              <p>{thread.summary ?? (last && <q>{last.text}</q>)}</p>
            </TrackedLine>
          );
        })}
      </ul>
    </PagedSection>
  );
}

function useInsights(user: string, category: string, order: ItemOrder[]) {
  const where = { owner: { eq: user }, category: { eq: category }, isDerived: true };
  return usePages(
    UserInsights,
    { where, order, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.insights },
  );
}
