import { useRead } from "../../api/hooks";
import { ItemAnswers as ItemAnswersQuery } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerList } from "../../ui/Answer";
import { ButtonLink } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { text } from "./text";

/** The newest answers that relied on an item, and apart from them those that were only given it. */
export function ItemAnswers({ id }: { id: string }) {
  const item = useRead(ItemAnswersQuery, { id, asOf: useReadTime().asOf }).data?.item;
  if (!item) return null;
  const { answers, given } = item;
  const link = (
    <ButtonLink to="/consequences/$id" params={{ id }}>
      {text.consequences}
    </ButtonLink>
  );
  return (
    <>
      {answers.totalCount > 0 && (
        <Section title={text.reliedOnBy(answers.totalCount)} actions={link}>
          <AnswerList answers={answers.nodes} />
        </Section>
      )}
      {given.totalCount > 0 && (
        <Section title={text.givenTo(given.totalCount)} actions={answers.totalCount ? undefined : link}>
          <AnswerList answers={given.nodes} />
        </Section>
      )}
    </>
  );
}
