import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState, type FormEvent } from "react";
import { unwrap, type ApiError } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { ChangeTeam, Teams, type TeamsQuery } from "../../api/operations";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { TextField } from "../../ui/Field";
import { Section } from "../../ui/Page";
import { Empty, ErrorPanel, Loaded } from "../../ui/States";
import { text } from "./text";
import styles from "./types.module.css";

const PAGE_SIZE = 20;

/** The teams with their members, who can be added and removed. */
export function TeamList() {
  return (
    <Section title={text.teams}>
      <Loaded read={useRead(Teams, {})}>
        {({ teams }) =>
          teams.length ? (
            <div className={styles.cards}>
              {teams.map((team) => (
                <Team key={team.name} {...team} />
              ))}
            </div>
          ) : (
            <Empty title={text.noTeams} />
          )
        }
      </Loaded>
      <p className={styles.muted}>{text.tokenHint}</p>
      <AddMemberForm />
    </Section>
  );
}

function Team({ name, owner, members }: TeamsQuery["teams"][number]) {
  const [shownCount, setShownCount] = useState(PAGE_SIZE);
  const change = useWrite(ChangeTeam);
  async function remove(member: string) {
    const input = { team: name, remove: [member] };
    return unwrap((await change.mutateAsync({ input })).changeTeam);
  }
  return (
    <article aria-label={name}>
      <h3>{name}</h3>
      <code className={styles.muted}>{owner}</code>
      <ul>
        {members.slice(0, shownCount).map((member) => (
          <li key={member} className={styles.member}>
            <Link to="/query" search={{ runAs: member }} title={text.queryAs(member)}>
              {member}
            </Link>
            <ConfirmButton
              label={text.remove}
              title={text.removeTitle(member, name)}
              onConfirm={() => remove(member)}
            >
              <p>{text.removeText}</p>
            </ConfirmButton>
          </li>
        ))}
      </ul>
      {members.length > shownCount && (
        <Button onPress={() => setShownCount(shownCount * 2)}>
          {text.more(members.length - shownCount)}
        </Button>
      )}
    </article>
  );
}

function AddMemberForm() {
  const [team, setTeam] = useState("");
  const [user, setUser] = useState("");
  const change = useWrite(ChangeTeam);
  const add = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const input = { team: team.trim(), add: [user.trim()] };
      return unwrap((await change.mutateAsync({ input })).changeTeam);
    },
    onSuccess: () => setUser(""),
  });
  function submit(event: FormEvent) {
    event.preventDefault();
    add.mutate();
  }
  return (
    <>
      <form className={styles.form} onSubmit={submit}>
        <TextField label={text.team} value={team} onChange={setTeam} />
        <TextField label={text.user} value={user} onChange={setUser} />
        <Button type="submit" isPending={add.isPending} isDisabled={!team.trim() || !user.trim()}>
          {text.add}
        </Button>
      </form>
      {add.error && <ErrorPanel error={add.error} />}
    </>
  );
}
