import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";
import { unwrap, type ApiError } from "../api/errors";
import { useRead } from "../api/hooks";
import { PreviewUndo, UndoRecords } from "../api/operations";
import { request } from "../api/request";
import { refreshTenant, useTenant } from "../api/tenant";
import { undoneDifferences } from "../domain/versions";
import { Button } from "../ui/Button";
import { Differences } from "../ui/Differences";
import { TextField } from "../ui/Field";
import { Dialog, DialogButtons } from "../ui/Overlay";
import { Loaded } from "../ui/States";
import { ChangeList } from "./ChangeList";
import styles from "./curation.module.css";
import { DialogForm } from "./DialogForm";
import { useNotify } from "./notices";
import { text } from "./text";

interface UndoDialogProps {
  /** Position of the record to undo. */
  position?: number;
  /** Instead, the id of a run of consolidation: all that it made is undone. */
  run?: string;
  /** Whether the record forgot the item, which undoing it restores. */
  isRestoring?: boolean;
  onClose: () => void;
}

/** Undo a record of the journal, or a run of consolidation, after showing what that changes. */
export function UndoDialog({ position, run, isRestoring = false, onClose }: UndoDialogProps) {
  const tenant = useTenant();
  const queryClient = useQueryClient();
  const notify = useNotify();
  const [reason, setReason] = useState("");
  const preview = useRead(PreviewUndo, { position, run });
  const undo = useMutation<number, ApiError>({
    mutationFn: async () => {
      const variables = { position, run, reason: reason.trim() || undefined };
      const result = await request(UndoRecords, variables, tenant);
      return unwrap(result.undo).position;
    },
    onSuccess: (undone) => {
      const done = isRestoring ? text.restored : text.undone;
      notify({ text: done, tenant, positions: [undone], isUndo: true });
      onClose();
    },
    onSettled: () => void refreshTenant(queryClient, tenant),
  });
  return (
    <Dialog title={isRestoring ? text.restoreTitle : text.undoTitle} isOpen onOpenChange={onClose}>
      <Loaded read={{ ...preview, error: undo.error ?? preview.error }}>
        {({ undoPreview: { totalCount, effects } }) =>
          totalCount ? (
            <DialogForm onSubmit={() => undo.mutate()}>
              <ChangeList
                changes={effects.map(({ outcome, node }) => ({
                  label: text.undoLabels[outcome],
                  node,
                  detail: outcome === "REVERTED" && position !== undefined && "history" in node && (
                    <Differences differences={undoneDifferences(node.history, position)} />
                  ),
                }))}
              />
              {totalCount > effects.length && (
                <p className={styles.hint}>{text.more(totalCount - effects.length)}</p>
              )}
              <TextField label={text.reason} hint={text.reasonHint} value={reason} onChange={setReason} />
              <DialogButtons>
                <Button type="submit" emphasis="primary" autoFocus isPending={undo.isPending}>
                  {isRestoring ? text.restore : text.undo}
                </Button>
                <Button onPress={onClose}>{text.cancel}</Button>
              </DialogButtons>
            </DialogForm>
          ) : (
            <p>{text.undoDone}</p>
          )
        }
      </Loaded>
    </Dialog>
  );
}
