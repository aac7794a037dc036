/** Texts of signing in, and of a person's own account. */
export const text = {
  title: "Sign in to MemQL",
  signIn: "Sign in",
  continueWith: (provider: string) => `Continue with ${provider}`,
  or: "or",

  name: "Name",
  password: "Password",
  passwordHint: "Forgotten? An administrator can give you a link to choose a new one.",
  tenant: "Tenant",
  tenantHint: "Change it only if you were told one.",
  wrongPassword: "The name or the password is wrong, or the account can't be used in this tenant.",
  usePassword: "Use a password",

  key: "API key",
  keyHint: "Paste an API key. `memql keys create` makes one.",
  wrongKey: "This is not a valid key of this server. It may have expired, or was revoked.",
  useKey: "Use an API key",

  register: "Create an account",
  create: "Create the account",
  registered: {
    open: "Sign in with your new account. If that fails, somebody else has the name.",
    approval: "Unless the name was taken, you can sign in once an administrator has enabled your account.",
  },

  newPassword: "New password",
  newPasswordHint: (count: number) => `At least ${String(count)} characters. A few words will do.`,
  repeatPassword: "Repeat it",
  passwordsDiffer: "The two passwords differ.",

  invitationTitle: "Choose your password",
  invitationTenant: (tenant: string) => `You will sign in with this name, in the tenant “${tenant}”.`,
  accept: "Save and sign in",
  unknownInvitation: "This link has expired, or was used or replaced. Ask an administrator for a new one.",
  toSignIn: "Go to the sign-in page",

  changePassword: "Change password",
  changeText: "You are then signed out everywhere, also here.",
  currentPassword: "Current password",
  wrongCurrentPassword: "The current password is wrong.",
  passwordChanged: "Your password was changed. Sign in with the new one.",

  singleSignOnErrors: new Map([
    ["OIDC_STATE", "The sign-in took too long, or was started in another browser or tab. Try again."],
    ["OIDC_DENIED", "The sign-in was cancelled, or the provider refused it."],
    ["OIDC_NO_ACCESS", "The provider knows you, but gives you no access to MemQL. Ask an administrator."],
    ["OIDC_UNREACHABLE", "The provider can't be used now. The server's log has the reason."],
    ["TOO_MANY_ATTEMPTS", "Too many attempts from your address have failed. Try again in a minute."],
  ]),
  singleSignOnFailed: "The sign-in failed. The server's log has the reason.",
} as const;
