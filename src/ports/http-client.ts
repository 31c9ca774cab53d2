// An HTTP client for the few requests that a node sends itself.

export interface HttpClientAnswer {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** A long body is cut after some dozen kilobytes. */
  readonly body: string;
}

export interface HttpClient {
  /** Throws HTTP_NOT_SENT if there was no answer in time. */
  post(url: string, contentType: string, body: string, timeoutMs: number): Promise<HttpClientAnswer>;
}
