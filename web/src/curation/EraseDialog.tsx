import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";
import { unwrap, type ApiError } from "../api/errors";
import { useRead } from "../api/hooks";
import { Erase, PreviewErasure, type EraseMutation, type ErasureSelection } from "../api/operations";
import { request } from "../api/request";
import { refreshTenant, useTenant } from "../api/tenant";
import { describeCounts } from "../domain/changeCounts";
import { Button } from "../ui/Button";
import { Checkbox, TextField } from "../ui/Field";
import { Dialog, DialogButtons } from "../ui/Overlay";
import { Loaded } from "../ui/States";
import { ChangeList } from "./ChangeList";
import styles from "./curation.module.css";
import { DialogForm } from "./DialogForm";
import { useNotify } from "./notices";
import { text } from "./text";

type Receipt = Extract<NonNullable<EraseMutation["erase"]>, { purged: boolean }>;

interface EraseDialogProps {
  selection: ErasureSelection;
  title?: string;
  /** Whether an entity is selected, which may be kept if other texts name it. */
  isEntity?: boolean;
  onClose: () => void;
}

/** Erase items, after showing everything that is erased with them. A notice is the receipt. */
export function EraseDialog({ selection, title = text.eraseTitle, isEntity, onClose }: EraseDialogProps) {
  const tenant = useTenant();
  const queryClient = useQueryClient();
  const notify = useNotify();
  const [keepsMentioned, setKeepsMentioned] = useState(false);
  const [isConfirmed, setIsConfirmed] = useState(false);
  const [reason, setReason] = useState("");
  const variables = { selection, keepMentionedEntities: keepsMentioned };
  const preview = useRead(PreviewErasure, variables);
  const erase = useMutation<Receipt, ApiError>({
    mutationFn: async () => {
      const ids = new Set<string>();
      // One request erases a limited number of items.
      for (;;) {
        const receipt = unwrap(
          (await request(Erase, { ...variables, reason: reason.trim() || undefined }, tenant)).erase,
        );
        const countBefore = ids.size;
        for (const id of receipt.ids) ids.add(id);
        if (receipt.remaining.isEmpty || ids.size === countBefore) return { ...receipt, ids: [...ids] };
      }
    },
    // The item's page may have closed this dialog by then, since there is no such item any more.
    onSuccess: ({ ids, purged, position }) => {
      const receipt = [
        text.erased(ids.length),
        purged ? text.purged : text.notPurged,
        text.receiptPosition(position),
      ];
      notify({ text: receipt.join(" "), tenant, positions: [], isLasting: true });
      onClose();
    },
    onSettled: () => void refreshTenant(queryClient, tenant),
  });

  return (
    <Dialog title={title} isOpen onOpenChange={onClose}>
      <DialogForm onSubmit={() => isConfirmed && erase.mutate()}>
        <p className={styles.hint}>
          {text.eraseHint} <strong>{text.eraseIrreversible}</strong>
        </p>
        {isEntity && (
          <Checkbox isSelected={keepsMentioned} onChange={setKeepsMentioned}>
            {text.eraseKeep}
          </Checkbox>
        )}
        <Loaded read={preview}>
          {({ erasurePreview: { isEmpty, counts, effects } }) => (
            <section aria-label={text.effects} className={styles.preview}>
              {isEmpty && <p>{text.eraseEmpty}</p>}
              <ul className={styles.counts}>
                {describeCounts(counts.map(({ outcome, ...count }) => ({ action: outcome, ...count }))).map(
                  (line) => (
                    <li key={line}>{line}</li>
                  ),
                )}
              </ul>
              <ChangeList
                changes={effects.map(({ reason: cause, lostValues, node }) => ({
                  label: text.erasureReasons[cause],
                  node,
                  detail: lostValues.length ? `${text.loses} ${lostValues.join(", ")}` : undefined,
                }))}
              />
            </section>
          )}
        </Loaded>
        <TextField label={text.reason} hint={text.reasonHint} value={reason} onChange={setReason} />
        <DialogButtons error={erase.error}>
          <Checkbox isSelected={isConfirmed} onChange={setIsConfirmed}>
            {text.eraseConfirm}
          </Checkbox>
          <Button
            type="submit"
            emphasis="danger"
            isDisabled={!isConfirmed || preview.isFetching || preview.data?.erasurePreview.isEmpty !== false}
            isPending={erase.isPending}
          >
            {text.erase}
          </Button>
          <Button onPress={onClose}>{text.cancel}</Button>
        </DialogButtons>
      </DialogForm>
    </Dialog>
  );
}
