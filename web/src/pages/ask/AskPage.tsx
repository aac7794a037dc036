import { getRouteApi, Link } from "@tanstack/react-router";
import { useRef, useState } from "react";
import type { SearchInput } from "../../api/operations";
import { FILTER_NAMES, toConditions, type AskFilters } from "../../domain/askFilters";
import { largestShare } from "../../domain/scores";
import { useOwnItems } from "../../shell/palette/useOwnItems";
import { useReadTime } from "../../shell/useReadTime";
import { focusContent, SEARCH_FIELD } from "../../shell/useShortcuts";
import { Button } from "../../ui/Button";
import { Select } from "../../ui/Field";
import { ItemList } from "../../ui/Item";
import { Page, Section } from "../../ui/Page";
import { QuestionForm } from "../../ui/QuestionForm";
import { Empty, Loaded } from "../../ui/States";
import { AnswerButton } from "./AnswerButton";
import styles from "./ask.module.css";
import { Filters } from "./Filters";
import { HitRow } from "./HitRow";
import { PromptText } from "./PromptText";
import { text } from "./text";
import { useAnswer, type Answer } from "./useAnswer";
import { useListKeys } from "../../ui/useListKeys";
import { WhyNot } from "./WhyNot";

/** Hits that are shown first, and each time that more are requested. */
const PAGE_SIZE = 20;

/** Weight of what the reader prefers: as much as a time that the question names. */
const PREFERRED_WEIGHT = 2;

const route = getRouteApi("/ask");

/** A question and its hits, each with its source and the reasons for its rank. */
export function AskPage() {
  const search = route.useSearch();
  const navigate = route.useNavigate();
  const readTime = useReadTime();
  const { kind, ...conditions } = toConditions(search);
  const input: SearchInput = {
    text: search.q ?? "",
    ...readTime,
    ...(kind && { kinds: [search.kind ?? ""] }),
    ...(search.prefer && { weights: { [search.prefer]: PREFERRED_WEIGHT } }),
    where: { and: Object.values(conditions) },
  };
  return (
    <Page
      title={text.title}
      actions={
        search.q && (
          <>
            <Filters filters={search} />
            <Select
              label={text.prefer}
              isLabelHidden
              options={text.preferences}
              value={search.prefer ?? "none"}
              onChange={(value) =>
                void navigate({ search: (old) => ({ ...old, prefer: value === "none" ? undefined : value }) })
              }
            />
            <PromptText input={input} />
            <AnswerButton input={input} />
          </>
        )
      }
    >
      <QuestionForm
        id={SEARCH_FIELD}
        label={text.question}
        action={text.search}
        question={input.text}
        onSubmit={(question) => {
          void navigate({
            search: (old) => ({ ...old, q: question.trim() || undefined, missing: undefined }),
          });
          focusContent();
        }}
      />
      {search.q ? (
        <Results key={search.q} input={input} filters={search} />
      ) : (
        <Empty title={text.start}>
          <p>{text.startHint}</p>
        </Empty>
      )}
    </Page>
  );
}

function Results({ input, filters }: { input: SearchInput; filters: AskFilters }) {
  const [count, setCount] = useState(PAGE_SIZE);
  const answer = useAnswer(input, count);
  const own = useOwnItems(input.text);
  const isFiltered = FILTER_NAMES.some((name) => filters[name]);
  const hasOwnItems = own.totalCount > 0 && !isFiltered;
  return (
    <>
      {hasOwnItems && (
        <Section
          title={text.ownData}
          actions={
            <Link to="/items" search={{ text: input.text }}>
              {text.allItems}
            </Link>
          }
        >
          <ItemList items={own.items} />
        </Section>
      )}
      <Loaded read={answer} lines={12}>
        {(data) => (
          <HitList
            answer={data}
            question={input.text}
            hasOwnItems={hasOwnItems}
            isLoading={answer.isPlaceholderData}
            onMore={() => setCount(count + PAGE_SIZE)}
          />
        )}
      </Loaded>
      {answer.data?.complete && <WhyNot input={input} filters={filters} />}
    </>
  );
}

interface HitListProps {
  answer: Answer;
  question: string;
  /** Whether nodes of the tenant's own are listed above the hits. */
  hasOwnItems: boolean;
  isLoading: boolean;
  onMore: () => void;
}

function HitList({ answer, question, hasOwnItems, isLoading, onMore }: HitListProps) {
  const list = useRef<HTMLOListElement>(null);
  useListKeys(list);
  const { edges, totalCount, notices } = answer.results;
  const fullBar = largestShare(edges);
  return (
    <>
      {notices.map((notice) => (
        <p key={notice} className={styles.notice}>
          {notice}
        </p>
      ))}
      <p role="status" className={styles.status}>
        {answer.complete ? totalCount > 0 && text.hits(edges.length, totalCount) : text.onlyWords}
      </p>
      {edges.length === 0 && answer.complete && (
        <Empty title={hasOwnItems ? text.noOthers : text.none}>
          <p>{text.noneHint}</p>
        </Empty>
      )}
      <ol ref={list} className={styles.hits}>
        {edges.map((hit) => (
          <HitRow key={hit.node.id} hit={hit} question={question} fullBar={fullBar} />
        ))}
      </ol>
      {edges.length < totalCount && answer.complete && (
        <p>
          <Button onPress={onMore} isPending={isLoading}>
            {text.more}
          </Button>
        </p>
      )}
    </>
  );
}
