import { useRead } from "../../api/hooks";
import { ItemAnswers as ItemAnswersQuery } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerList } from "../../ui/Answer";
import { ButtonLink } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { text } from "./text";

/** The newest answers that relied on an item. Nothing is shown if there are none. */
export function ItemAnswers({ id }: { id: string }) {
  const answers = useRead(ItemAnswersQuery, { id, asOf: useReadTime().asOf }).data?.item?.answers;
  if (!answers?.totalCount) return null;
  const link = (
    <ButtonLink to="/consequences/$id" params={{ id }}>
      {text.consequences}
    </ButtonLink>
  );
  return (
    <Section title={text.reliedOnBy(answers.totalCount)} actions={link}>
      <AnswerList answers={answers.nodes} />
    </Section>
  );
}
