import { useMutation, useQueryClient } from "@tanstack/react-query";
import { X } from "lucide-react";
import { useEffect, useEffectEvent, useLayoutEffect, useState, type ReactNode } from "react";
import { unwrap, type ApiError } from "../api/errors";
import { UndoRecords } from "../api/operations";
import { request } from "../api/request";
import { refreshTenant } from "../api/tenant";
import { isTyping } from "../shell/useShortcuts";
import { Button } from "../ui/Button";
import styles from "./curation.module.css";
import { NoticeContext, type Notice } from "./notices";
import { text } from "./text";

/** Milliseconds for which an undo is offered, unless it is pointed at or focused. */
const DURATION = 20_000;

/** Show a bar with an undo after each change, on whatever page the reader is by then. */
export function NoticeProvider({ children }: { children: ReactNode }) {
  const [notice, setNotice] = useState<Notice>();
  return (
    <NoticeContext value={setNotice}>
      {children}
      <div role="status" className={styles.notices}>
        {notice && <UndoBar key={notice.positions.join()} notice={notice} onChange={setNotice} />}
      </div>
    </NoticeContext>
  );
}

function UndoBar({ notice, onChange }: { notice: Notice; onChange: (notice?: Notice) => void }) {
  const [isHeld, setIsHeld] = useState(false);
  const queryClient = useQueryClient();
  const { tenant, positions, isUndo = false, isLasting = false } = notice;
  const undo = useMutation<number[], ApiError>({
    mutationFn: async () => {
      const undone: number[] = [];
      for (const position of positions.toReversed())
        undone.push(unwrap((await request(UndoRecords, { position }, tenant)).undo).position);
      return undone;
    },
    onSuccess: (undone) =>
      onChange({ text: isUndo ? text.redone : text.undone, tenant, positions: undone, isUndo: !isUndo }),
    onSettled: () => void refreshTenant(queryClient, tenant),
  });
  const canUndo = positions.length > 0 && !undo.isPending && !undo.error;

  const close = useEffectEvent(() => onChange(undefined));
  useEffect(() => {
    if (isHeld || isLasting || undo.isPending) return;
    const timer = setTimeout(() => close(), DURATION);
    return () => clearTimeout(timer);
  }, [notice, isHeld, isLasting, undo.isPending]);

  const handleKey = useEffectEvent((event: KeyboardEvent) => {
    const hasModifier = event.ctrlKey || event.metaKey || event.altKey;
    if (event.key !== text.undoKey || hasModifier || isTyping(event.target) || !canUndo) return;
    event.preventDefault();
    undo.mutate();
  });
  // A layout effect, so that the key never undoes what an earlier bar showed.
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent) => handleKey(event);
    document.addEventListener("keydown", listener);
    return () => document.removeEventListener("keydown", listener);
  }, []);

  return (
    <div
      className={styles.notice}
      onPointerEnter={() => setIsHeld(true)}
      onPointerLeave={() => setIsHeld(false)}
      onFocus={() => setIsHeld(true)}
      onBlur={() => setIsHeld(false)}
    >
      <span>{undo.error ? `${text.notUndone} ${undo.error.message}` : notice.text}</span>
      {canUndo && (
        <Button emphasis="quiet" onPress={() => undo.mutate()}>
          {isUndo ? text.redo : text.undo} <kbd>{text.undoKey}</kbd>
        </Button>
      )}
      <Button emphasis="quiet" aria-label={text.close} onPress={() => onChange(undefined)}>
        <X size={14} aria-hidden />
      </Button>
    </div>
  );
}
