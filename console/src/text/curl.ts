// A request as a command for a POSIX shell. It never has the credentials of the session.

function shellQuoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Secrets become placeholders, and characters that a terminal would act on become JSON escapes. */
function printableJson(body: unknown): string {
  const json = JSON.stringify(body, (key, value) =>
    typeof value === 'string' && /(password|secret|^token|^url)$/i.test(key) ? `<${key}>` : value,
  );
  return json.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );
}

export function curlCommand(
  request: { method: string; url: string; headers?: Record<string, string>; body?: unknown },
  needsToken: boolean,
): string {
  const words = ['curl', '-X', request.method, shellQuoted(request.url)];
  if (needsToken) words.push('-H', '"Authorization: Bearer $ROLLCALL_TOKEN"');
  for (const [name, value] of Object.entries(request.headers ?? {})) words.push('-H', shellQuoted(`${name}: ${value}`));
  if (request.body instanceof Blob) {
    words.push('--data-binary', shellQuoted('@FILE'));
  } else if (request.body !== undefined) {
    words.push('-H', shellQuoted('Content-Type: application/json'), '-d', shellQuoted(printableJson(request.body)));
  }
  return words.join(' ');
}
