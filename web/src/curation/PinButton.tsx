import { Pin, PinOff } from "lucide-react";
import { useRead } from "../api/hooks";
import { Pins } from "../api/operations";
import { useTenant } from "../api/tenant";
import { Button, type Emphasis } from "../ui/Button";
import { useNotify } from "./notices";
import { text } from "./text";
import { useCurate } from "./useCurate";

interface PinButtonProps {
  id: string;
  owner: string;
  /** What the item says, for screen readers. */
  title: string;
  emphasis?: Emphasis;
}

/** Put an item into every prompt of its owner, or take it out. Only the owner may send `pinItem`, and the audit log has
 * to name the caller, so this sets the property and checks the limit itself. */
export function PinButton({ id, owner, title, emphasis = "quiet" }: PinButtonProps) {
  const read = useRead(Pins, {}, { user: owner });
  const pins = read.data?.pinnedItems;
  const curate = useCurate();
  const notify = useNotify();
  const tenant = useTenant();
  if (!pins) return null;
  const isPinned = pins.nodes.some((item) => item.id === id);
  const { action, done } = isPinned ? text.unpin : text.pin;
  const Icon = isPinned ? PinOff : Pin;
  const report = (problem: string) => notify({ text: problem, tenant, positions: [], isLasting: true });
  const confirmPin = async () => {
    const { data } = await read.refetch();
    if (data?.pinnedItems.nodes.every((item) => item.id !== id)) report(text.pinWithoutEffect);
  };
  const toggle = () => {
    if (!isPinned && pins.nodes.length >= pins.limit) return report(text.tooManyPins(pins.limit));
    const writes = [{ correctItem: { id, set: { pinned: !isPinned } } }];
    curate.mutate(
      { writes, done },
      { onSuccess: () => void (isPinned || confirmPin()), onError: ({ message }) => report(message) },
    );
  };
  return (
    <Button
      emphasis={emphasis}
      aria-label={`${action}: ${title}`}
      isPending={curate.isPending}
      onPress={toggle}
    >
      <Icon size={14} aria-hidden />
      {action}
    </Button>
  );
}
