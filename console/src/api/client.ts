// Calls of the native API. A call is a value, so that it can be sent, cached and copied as curl.
import createClient, { createQuerySerializer } from 'openapi-fetch';
import { reportRefusal } from '@/session/sign-in-request';
import type { components, paths } from './schema';

export type Schema = components['schemas'];

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
type ShortPath<P> = P extends `/rollcall/v1/${infer Short}` ? Short : never;
type Operations = { [P in keyof paths as ShortPath<P>]: paths[P] };
type Operation<M extends Method, P extends keyof Operations> = Operations[P][Lowercase<M>];
type PathOf<M extends Method> = {
  [P in keyof Operations]: Operation<M, P> extends { responses: unknown } ? P : never;
}[keyof Operations];
type Json<T> = T extends { content: { 'application/json': infer J } } ? J : Blob;
type Input<O> = (O extends { parameters: infer P extends { query?: unknown } } ? Pick<P, 'query'> : never) &
  (O extends { requestBody: infer B } ? { body: Json<B> } : { body?: never });
type Output<O> = O extends { responses: { 200: infer R } } ? Json<R> : null;

/** The query of a GET, such as `QueryOf<'services'>`. */
export type QueryOf<P extends PathOf<'GET'>> = NonNullable<Input<Operation<'GET', P>>['query']>;

export interface ApiCall<Result = unknown> {
  method: Method;
  path: string;
  query?: object;
  /** JSON, or a file. */
  body?: unknown;
  /** A secret that counts in place of the session. */
  bearer?: string;
  /** The reason for which an administrator overrides the rules for changes. */
  overrideRule?: string;
  /** The risks despite which the user insists on a write, such as `invalid-content`. */
  allow?: string[];
  /** Never set: it carries the type of the answer. */
  result?: Result;
}

/** `call('GET', 'services', { query })`. Path, query, body and answer are checked against the OpenAPI document. */
export function call<M extends Method, P extends PathOf<M>>(
  method: M,
  path: P,
  ...input: object extends Input<Operation<M, P>> ? [Input<Operation<M, P>>?] : [Input<Operation<M, P>>]
): ApiCall<Output<Operation<M, P>>>;
export function call(method: Method, path: string, input?: unknown): ApiCall {
  return { method, path, ...(input as Pick<ApiCall, 'query' | 'body'>) };
}

/** The console's own codes, for requests without an answer. Their status is 0. */
type Unanswered = 'noAnswer' | 'notApplied' | 'outcomeUnknown';

export class ApiError extends Error {
  readonly status: number;
  readonly code: Schema['ErrorCode'] | Unanswered;
  readonly field: string | undefined;
  readonly detail: Schema['ErrorDetail'] | undefined;
  /** Of a set: the file that it is about. */
  readonly file: Schema['Name'] | undefined;

  constructor(status: number, body: Partial<Omit<Schema['ApiError'], 'code'>> & { code: ApiError['code'] }) {
    super(body.message ?? body.code);
    this.status = status;
    this.code = body.code;
    this.field = body.field ?? undefined;
    this.detail = body.detail ?? undefined;
    this.file = body.file ?? undefined;
  }
}

export function hasStatus(error: unknown, status: number): error is ApiError {
  return error instanceof ApiError && error.status === status;
}

/** Beside the page, whatever prefix a proxy has given it. */
const BASE_URL = new URL('rollcall/v1/', location.href).href;
const READ_TIMEOUT_MS = 30_000;
const WRITE_TIMEOUT_MS = 120_000;

const serializeQuery = createQuerySerializer();
// The session cookie counts only with this header, which a foreign page cannot send.
const client = createClient<Record<string, never>>({ baseUrl: BASE_URL, headers: { 'X-Rollcall-Request': '1' } });

export function urlOf({ path, query }: ApiCall): string {
  const search = serializeQuery({ ...query });
  return `${BASE_URL}${path}${search && `?${search}`}`;
}

/** Those that are no credentials. */
export function headersOf({ overrideRule, allow = [] }: ApiCall): Record<string, string> {
  return {
    ...(overrideRule && { 'Rollcall-Override-Rule': encodeURIComponent(overrideRule) }),
    ...(allow.length > 0 && { 'Rollcall-Allow': allow.join(', ') }),
  };
}

let lastAnswer = performance.now();

/** When the node has last answered any call, on the clock of `performance`. */
export const lastAnswerTime = (): number => lastAnswer;

/** The successful response, with its body still unread: for files and streams. Throws `ApiError`. */
export async function open(request: ApiCall, signal?: AbortSignal): Promise<Response> {
  const { method, path, query, body, bearer } = request;
  const file = body instanceof Blob && {
    bodySerializer: () => body,
    headers: { ...headersOf(request), 'Content-Type': 'application/octet-stream' },
  };
  const headers = { ...headersOf(request), Authorization: bearer && `Bearer ${bearer}` };
  const options = { params: { query }, headers, body, signal, parseAs: 'stream', ...file };
  const { response, error } = await client
    .request(method.toLowerCase() as 'get', `/${path}` as never, options as never)
    .catch(() => Promise.reject(new ApiError(0, { code: 'noAnswer' })));
  const failure: unknown = error;
  const isOfNode = failure && typeof failure === 'object' && 'code' in failure && 'message' in failure;
  if (response.ok || isOfNode) lastAnswer = performance.now();
  if (response.ok) return response;
  if (response.status === 401 && !path.startsWith('session')) reportRefusal(method !== 'GET');
  if (isOfNode) throw new ApiError(response.status, failure as Schema['ApiError']);
  // A proxy has answered in place of the node.
  if (response.status >= 502) throw new ApiError(0, { code: 'noAnswer' });
  throw new ApiError(response.status, { code: 'internal', message: `HTTP ${response.status} ${response.statusText}` });
}

/** The answer: JSON, a file, or null. Throws `ApiError`. */
export async function send<Result>(request: ApiCall<Result>, signal?: AbortSignal): Promise<Result> {
  const timeout = AbortSignal.timeout(request.method === 'GET' ? READ_TIMEOUT_MS : WRITE_TIMEOUT_MS);
  const response = await open(request, signal ? AbortSignal.any([signal, timeout]) : timeout);
  if (response.status === 204) return null as Result;
  const isJson = response.headers.get('Content-Type')?.startsWith('application/json');
  return (isJson ? response.json() : response.blob()).catch(() => {
    throw new ApiError(0, { code: 'noAnswer' });
  });
}

/** `null` if it does not exist. */
export async function sendOptional<T>(request: ApiCall<T>, signal?: AbortSignal): Promise<T | null> {
  return send(request, signal).catch((error) =>
    hasStatus(error, 404) && error.code === 'notFound' ? null : Promise.reject(error),
  );
}
