import { useState } from "react";
import { useRead } from "../../api/hooks";
import { UserExport, UserProfile, type UserExportQuery, type UserProfileQuery } from "../../api/operations";
import { actingFor, request } from "../../api/request";
import { useTenant } from "../../api/tenant";
import { EraseDialog } from "../../curation/EraseDialog";
import { LineDialogs } from "../../curation/ItemActions";
import { isKnownZone } from "../../domain/dates";
import { useIsEndUser } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Button, ButtonLink } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { download } from "../../ui/download";
import { Page, Section } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { DayStyle } from "../../ui/Time";
import { AddFactDialog } from "./AddFactDialog";
import { ContextPreview } from "./ContextPreview";
import { FactLine, QuotationLines, Sentence } from "./FactLine";
import { Notes, PinnedLines } from "./PinnedLines";
import { UserName } from "./TrackedLine";
import { Calls, Lessons } from "./UserCalls";
import { useRights } from "./useRights";
import { Doubts, UserRecords } from "./UserRecords";
import { Amounts, Threads } from "./UserInsights";
import { UserNode } from "./UserNode";
import { Work } from "./UserWork";
import { text } from "./text";
import styles from "./users.module.css";

/** What an agent knows about one user, and the ways to correct it. */
export function UserPage({ user }: { user: string }) {
  const { canRead } = useRights(user);
  const isEndUser = useIsEndUser();
  const read = useRead(UserProfile, useReadTime(), { user, isEnabled: canRead });
  if (!canRead)
    return (
      <Page title={user}>
        <Empty title={text.notPermitted} />
      </Page>
    );
  const name = read.data?.users.nodes[0]?.name;
  return (
    <Page
      title={isEndUser ? text.ownTitle : name && name !== user ? `${name} (${user})` : user}
      actions={<UserActions user={user} />}
    >
      <LineDialogs>
        <Loaded read={read} lines={12}>
          {({ users, profile, timeZone, userNodeIds }) => (
            <UserName value={profile?.entity.name ?? name}>
              <DayStyle value={{ timeZone: timeZone && isKnownZone(timeZone) ? timeZone : undefined }}>
                {users.nodes.length + userNodeIds.length === 0 && <p role="status">{text.unknown}</p>}
                {timeZone && <p className={styles.note}>{text.timeZone(timeZone)}</p>}
                <div className={styles.columns}>
                  <ProfileSections user={user} profile={profile} />
                  <div className={styles.column}>
                    <PinnedLines user={user} />
                    {!isEndUser && <ContextPreview user={user} />}
                    <Doubts user={user} />
                    <Notes user={user} />
                    <Work user={user} kind="Task" />
                    <Work user={user} kind="Goal" />
                    <Amounts user={user} />
                    <Calls user={user} />
                    <Lessons user={user} />
                  </div>
                  <div className={styles.column}>
                    {userNodeIds.map((id) => (
                      <UserNode key={id} user={user} id={id} />
                    ))}
                    <Threads user={user} />
                    <UserRecords user={user} />
                  </div>
                </div>
              </DayStyle>
            </UserName>
          )}
        </Loaded>
      </LineDialogs>
    </Page>
  );
}

function ProfileSections({ user, profile }: { user: string } & Pick<UserProfileQuery, "profile">) {
  const { canChange } = useRights(user);
  const [isAdding, setAdding] = useState(false);
  return (
    <Section
      title={text.profile}
      actions={canChange && <Button onPress={() => setAdding(true)}>{text.addFact}</Button>}
    >
      {isAdding && <AddFactDialog user={user} entity={profile?.entity.id} onClose={() => setAdding(false)} />}
      {!profile?.sections.length && !profile?.earlier.length && (
        <p className={styles.note}>{text.noProfile}</p>
      )}
      {profile?.sections.map(({ kind, title, lines, quotations }) => (
        <div key={kind}>
          <h3 className={styles.note}>{title}</h3>
          <ul>
            {lines.map((line) => (
              <FactLine key={line.fact.id} fact={line.fact} when={line.when}>
                <Sentence line={line} />
              </FactLine>
            ))}
            <QuotationLines quotations={quotations} />
          </ul>
        </div>
      ))}
      {profile && profile.earlier.length > 0 && (
        <div>
          <h3 className={styles.note}>{text.earlier}</h3>
          <ul>
            <QuotationLines quotations={profile.earlier} />
          </ul>
        </div>
      )}
    </Section>
  );
}

function UserActions({ user }: { user: string }) {
  const tenant = useTenant();
  const { canChange } = useRights(user);
  const [isErasing, setErasing] = useState(false);
  return (
    <>
      <ButtonLink to="/graph" search={{ user }}>
        {text.graph}
      </ButtonLink>
      <ConfirmButton
        label={text.export}
        title={text.exportTitle(user)}
        onConfirm={() => exportUser(user, tenant)}
      >
        <p>{text.exportHint}</p>
      </ConfirmButton>
      {canChange && (
        <Button emphasis="danger" onPress={() => setErasing(true)}>
          {text.erase}
        </Button>
      )}
      {isErasing && (
        <EraseDialog
          selection={{ owner: user }}
          title={text.eraseTitle(user)}
          onClose={() => setErasing(false)}
        />
      )}
    </>
  );
}

async function exportUser(user: string, tenant: string | undefined): Promise<void> {
  const parts: string[] = [];
  let after: string | null = null;
  do {
    const result: UserExportQuery = await request(UserExport, { after }, tenant, undefined, actingFor(user));
    parts.push(result.export.lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    after = result.export.endCursor;
  } while (after);
  download(`${user}.jsonl`, "application/jsonl", new Blob(parts));
}
