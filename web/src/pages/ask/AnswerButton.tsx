import { useNavigate } from "@tanstack/react-router";
import { Sparkles } from "lucide-react";
import { useMutation } from "@tanstack/react-query";
import { unwrap, type ApiError } from "../../api/errors";
import { AskModel, type SearchInput } from "../../api/operations";
import { request } from "../../api/request";
import { useTenant } from "../../api/tenant";
import { useScope } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Dialog } from "../../ui/Overlay";
import { ErrorPanel } from "../../ui/States";
import { text } from "./text";

/** Lets the server's language model answer the question, and opens the answer. */
export function AnswerButton({
  input: { text: question, where, weights, asOf, validAt },
}: {
  input: SearchInput;
}) {
  const tenant = useTenant();
  const navigate = useNavigate();
  // With any filter, the model writes no query.
  const filter = where?.and?.length === 0 ? undefined : where;
  const ask = useMutation<string | undefined, ApiError>({
    mutationFn: async () =>
      unwrap((await request(AskModel, { input: { question, where: filter, weights } }, tenant)).ask).ids[0],
    onSuccess: (id) => id && navigate({ to: "/item/$id", params: { id } }),
  });
  if (!useScope("WRITE") || asOf || validAt) return null;
  return (
    <>
      <Button emphasis="quiet" isPending={ask.isPending} onPress={() => ask.mutate()}>
        <Sparkles size={16} aria-hidden /> {text.answerByModel}
      </Button>
      {ask.error && (
        <Dialog title={text.noAnswer} isOpen onOpenChange={() => ask.reset()}>
          <ErrorPanel error={ask.error} />
        </Dialog>
      )}
    </>
  );
}
