/** SHA-256 of texts in UTF-8, as lower-case hex. */
export interface Hashes {
  plain(text: string): string;
  /** HMAC. Without the key, nobody can compute it or find the text by trying. */
  keyed(key: Uint8Array, text: string): string;
  /** MD5, only because Prometheus's relabeling uses it. */
  md5(text: string): string;
}
