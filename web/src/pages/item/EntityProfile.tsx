import { useRead } from "../../api/hooks";
import { EntityProfile as EntityProfileQuery } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { Section } from "../../ui/Page";
import { Profile } from "../../ui/Profile";
import { Loaded } from "../../ui/States";
import { text } from "./text";

/** The few current facts that say most about an entity: what an agent gets for its prompt. */
export function EntityProfile({ entity }: { entity: string }) {
  const read = useRead(EntityProfileQuery, { id: entity, ...useReadTime() });
  return (
    <Loaded read={read}>
      {({ entity: loaded }) =>
        loaded?.profile.sections.length ? (
          <Section title={text.profile}>
            <Profile sections={loaded.profile.sections} />
          </Section>
        ) : null
      }
    </Loaded>
  );
}
