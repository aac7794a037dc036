import { ApiError, type Problem } from "../../api/errors";
import { fetchResponse, readJson } from "../../api/http";
import { callerHeaders } from "../../api/request";
import { text } from "./text";

/** What a file may leave open, so that the server asks for it. */
export type OptionName = "dateOrder" | "timeZone" | "encoding" | "from" | "stream";
export type ImportOptions = Partial<Record<OptionName, string>>;

export interface ImportProblem extends Problem {
  location: string;
  /** The option that would solve it. */
  option: OptionName | null;
}

/** The files of one format in an upload; `server/http/imports.py` describes the fields. */
export interface Input {
  name: string;
  format: string | null;
  summary: string;
  records: number;
  firstRecords: { kind: string; stream: string; time: string; author: string; text: string }[];
  recorded: number;
  known: number;
  refused: number;
  skipped: Record<string, number>;
  skippedExamples: Record<string, string>;
  notices: string[];
  problems: ImportProblem[];
}

interface ImportResponse {
  inputs?: Input[];
  errors?: { message: string; extensions: { code: string } }[];
}

/** Send a file to the server, which reads it and, unless this is a dry run, records it. Throws an `ApiError`. */
export async function uploadFile(
  file: File,
  options: ImportOptions,
  tenant: string | undefined,
  { isDryRun, signal }: { isDryRun: boolean; signal?: AbortSignal },
): Promise<Input[]> {
  const url = new URL("imports", document.baseURI);
  url.search = new URLSearchParams({ name: file.name, dryRun: String(isDryRun), ...options }).toString();
  const headers = { "content-type": "application/octet-stream", ...callerHeaders(tenant) };
  const response = await fetchResponse(url, { method: "POST", headers, body: file, signal });
  // A proxy may refuse a large file with a page of its own.
  const body = await readJson<ImportResponse>(response).catch((error: unknown) => {
    if (response.status !== 413) throw error;
    return {} as ImportResponse;
  });
  if (body.inputs) return body.inputs;
  const error = body.errors?.[0];
  if (response.status === 413) {
    const problem = { code: "LIMIT_EXCEEDED", message: error?.message ?? text.tooLarge };
    throw new ApiError(text.tooLarge, problem.code, [problem]);
  }
  throw new ApiError(error?.message ?? response.statusText, error?.extensions.code ?? "ERROR");
}
