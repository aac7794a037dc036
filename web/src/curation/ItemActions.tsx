import { Pencil } from "lucide-react";
import { createContext, use, useState, type ComponentType, type ReactNode } from "react";
import { Menu, MenuItem, MenuTrigger, Popover } from "react-aria-components";
import { useRead } from "../api/hooks";
import { ItemToCurate, type CuratedItemFragment } from "../api/operations";
import { useSession } from "../shell/session";
import { useReadTime } from "../shell/useReadTime";
import { Button } from "../ui/Button";
import controls from "../ui/controls.module.css";
import { Dialog } from "../ui/Overlay";
import { ErrorPanel } from "../ui/States";
import { availableActions, canPin, type Action } from "./actions";
import { CorrectDialog } from "./CorrectDialog";
import { EraseDialog } from "./EraseDialog";
import { ForgetDialog } from "./ForgetDialog";
import { InJournalOf } from "./InJournalOf";
import { LinkDialog } from "./LinkDialog";
import { PinButton } from "./PinButton";
import { ReplaceDialog } from "./ReplaceDialog";
import { SplitDialog } from "./SplitDialog";
import { text } from "./text";
import { UndoDialog } from "./UndoDialog";
import { ValidityDialog } from "./ValidityDialog";

export interface ItemDialogProps {
  item: CuratedItemFragment;
  onClose: () => void;
}

const DIALOGS: Readonly<Record<Action, ComponentType<ItemDialogProps>>> = {
  correct: CorrectDialog,
  validity: ValidityDialog,
  link: LinkDialog,
  replace: ReplaceDialog,
  merge: ReplaceDialog,
  split: SplitDialog,
  forget: ForgetDialog,
  restore: ({ item, onClose }) => (
    <UndoDialog position={item.retirement?.position ?? 0} isRestoring onClose={onClose} />
  ),
  undo: ({ item, onClose }) => <UndoDialog position={item.provenance.position} onClose={onClose} />,
  undoRun: ({ item, onClose }) => <UndoDialog run={item.id} onClose={onClose} />,
  erase: ({ item, onClose }) => (
    <EraseDialog selection={{ ids: [item.id] }} isEntity={item.kind === "Entity"} onClose={onClose} />
  ),
};

/** A menu of what the caller may do with an item. It isn't shown for the past, or if there is nothing to do. */
export function ItemActions({ id }: { id: string }) {
  const { caller } = useSession();
  const isPast = useReadTime().asOf !== undefined;
  const item = useRead(ItemToCurate, { id }, { isEnabled: !isPast }).data?.item;
  // A dialog stays open until it is closed, also if the item can't be read any more.
  const [opened, setOpened] = useState<{ action: Action; item: CuratedItemFragment }>();
  const actions = item?.id === id && !isPast ? availableActions(item, caller) : [];
  const ItemDialog = opened && DIALOGS[opened.action];
  return (
    <>
      {item && actions.length > 0 && canPin(item, caller) && (
        <PinButton id={id} owner={item.owner} title={item.kind} emphasis="normal" />
      )}
      {item && actions.length > 0 && (
        <MenuTrigger>
          <Button>
            <Pencil size={14} aria-hidden />
            {text.actions}
          </Button>
          <ActionMenu actions={actions} onAction={(action) => setOpened({ action, item })} />
        </MenuTrigger>
      )}
      {ItemDialog && (
        <InJournalOf id={id}>
          <ItemDialog item={item ?? opened.item} onClose={() => setOpened(undefined)} />
        </InJournalOf>
      )}
    </>
  );
}

const LINE_ACTIONS = ["correct", "validity", "forget"] as const satisfies Action[];

interface LineChoice {
  id: string;
  action: Action;
}

const OpenLineDialog = createContext<((choice: LineChoice) => void) | null>(null);

/** Show the dialogs of the `LineActions` inside. A dialog outlasts its line, which new items may push out of its list. */
export function LineDialogs({ children }: { children: ReactNode }) {
  const [choice, setChoice] = useState<LineChoice>();
  return (
    <OpenLineDialog value={setChoice}>
      {children}
      {choice && <ActionDialog key={choice.id} {...choice} onClose={() => setChoice(undefined)} />}
    </OpenLineDialog>
  );
}

/** A small menu for a current fact or memory in a list. Lists are long, so the item is read only after a choice. */
export function LineActions({ id, title }: { id: string; title: string }) {
  const open = use(OpenLineDialog);
  if (!open) throw new Error("LineActions is used outside of LineDialogs");
  return (
    <MenuTrigger>
      <Button emphasis="quiet" aria-label={`${text.actions}: ${title}`}>
        <Pencil size={14} aria-hidden />
      </Button>
      <ActionMenu actions={LINE_ACTIONS} onAction={(action) => open({ id, action })} />
    </MenuTrigger>
  );
}

function ActionDialog({ id, action, onClose }: LineChoice & { onClose: () => void }) {
  const { data, error, isFetching, isFetchedAfterMount } = useRead(ItemToCurate, { id });
  const ItemDialog = DIALOGS[action];
  // A cached version may be from before the last correction.
  if (isFetching && !isFetchedAfterMount) return null;
  if (data?.item)
    return (
      <InJournalOf id={id}>
        <ItemDialog item={data.item} onClose={onClose} />
      </InJournalOf>
    );
  if (!error) return null;
  return (
    <Dialog title={text.actions} isOpen onOpenChange={onClose}>
      <ErrorPanel error={error} />
    </Dialog>
  );
}

function ActionMenu({
  actions,
  onAction,
}: {
  actions: readonly Action[];
  onAction: (action: Action) => void;
}) {
  return (
    <Popover className={controls.popover}>
      <Menu className={controls.list} onAction={(key) => onAction(key as Action)}>
        {actions.map((key) => (
          <MenuItem key={key} id={key} className={controls.option}>
            {text.menu[key]}
          </MenuItem>
        ))}
      </Menu>
    </Popover>
  );
}
