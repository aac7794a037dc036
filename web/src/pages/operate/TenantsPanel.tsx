import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { CreateTenant, DeleteTenant, TenantSizes } from "../../api/operations";
import { useTenant } from "../../api/tenant";
import { formatBytes } from "../../domain/bytes";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import { Loaded } from "../../ui/States";
import { ConfirmButton } from "../../ui/ConfirmButton";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { text } from "./text";

/** All tenants of the server. */
export function TenantsPanel() {
  const current = useTenant();
  return (
    <>
      <div className={styles.toolbar}>
        <span />
        <CreateTenantDialog />
      </div>
      <Loaded read={useRead(TenantSizes, {})} lines={6}>
        {({ tenants }) => (
          <Table columns={[text.name, text.position, text.size]} hasActions>
            {tenants.map(({ name, position, bytes }) => (
              <tr key={name}>
                <th scope="row">
                  <Link to="/" search={{ tenant: name }}>
                    {name}
                  </Link>
                </th>
                <td>{position.toLocaleString()}</td>
                <td>{formatBytes(bytes)}</td>
                <td className={styles.rowActions}>
                  {name !== current && <DeleteTenantButton name={name} />}
                </td>
              </tr>
            ))}
          </Table>
        )}
      </Loaded>
    </>
  );
}

/** Read the tenants again that the header lists. */
function useTenantRefresh() {
  const queryClient = useQueryClient();
  return () => queryClient.invalidateQueries({ queryKey: ["tenants"] });
}

function CreateTenantDialog() {
  const [isOpen, setOpen] = useState(false);
  const [name, setName] = useState("");
  const refresh = useTenantRefresh();
  const write = useWrite(CreateTenant);
  const create = useMutation<unknown, ApiError>({
    mutationFn: async () => unwrap((await write.mutateAsync({ input: { name: name.trim() } })).createTenant),
    onSuccess: () => {
      setOpen(false);
      setName("");
      return refresh();
    },
  });
  return (
    <Dialog
      title={text.createTenant}
      isOpen={isOpen}
      onOpenChange={setOpen}
      trigger={<Button emphasis="primary">{text.createTenant}</Button>}
    >
      <Form
        className={styles.form}
        onSubmit={(event) => {
          event.preventDefault();
          create.mutate();
        }}
      >
        <TextField
          label={text.name}
          hint={text.tenantHint}
          value={name}
          onChange={setName}
          isRequired
          autoFocus
        />
        <DialogButtons error={create.error}>
          <Button type="submit" emphasis="primary" isPending={create.isPending}>
            {text.create}
          </Button>
        </DialogButtons>
      </Form>
    </Dialog>
  );
}

function DeleteTenantButton({ name }: { name: string }) {
  const [typedName, setTypedName] = useState("");
  const refresh = useTenantRefresh();
  const remove = useWrite(DeleteTenant);
  return (
    <ConfirmButton
      label={text.delete}
      title={text.deleteTitle(name)}
      isDangerous
      isDisabled={typedName !== name}
      onConfirm={async () => {
        unwrap((await remove.mutateAsync({ input: { name } })).deleteTenant);
        await refresh();
      }}
    >
      <p>{text.deleteText}</p>
      <TextField label={text.deleteConfirmation} value={typedName} onChange={setTypedName} />
    </ConfirmButton>
  );
}
