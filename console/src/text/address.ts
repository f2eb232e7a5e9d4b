// Addresses, as people type and read them.

/** The IP address or network in a text such as "10.0.0.7", "10.0.0.7:8080", "10.0.0.0/24" or "[::1]:80". */
export function ipIn(text: string): string | undefined {
  const trimmed = text.trim();
  const v4 = /^((?:\d{1,3}\.){3}\d{1,3}(?:\/\d{1,2})?)(?::\d+)?$/.exec(trimmed)?.[1];
  const v6 = /^\[(.+)\](?::\d+)?$/.exec(trimmed)?.[1] ?? trimmed;
  const isV6 = /^[\da-f:.]+(\/\d{1,3})?$/i.test(v6) && URL.canParse(`http://[${v6.split('/')[0]}]`);
  return v4 ?? (isV6 ? v6 : undefined);
}

export function hostAndPort({ ip, port }: { ip: string; port?: number | null }): string {
  if (port == null) return ip;
  return ip.includes(':') && !ip.startsWith('[') ? `[${ip}]:${port}` : `${ip}:${port}`;
}
