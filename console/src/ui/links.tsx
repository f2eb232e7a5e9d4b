// Links to the things that many pages name.
import { Link } from '@tanstack/react-router';
import type { Schema } from '@/api/client';
import { DEFAULT_GROUP, useNamespace, useNamespaceName } from '@/session/namespace';
import { hostAndPort } from '@/text/address';
import { SafeText } from './SafeText';

/** Only the three parts of a name, of something that has more fields. */
export function nameOf({ namespace, group, name }: Schema['Name']): Schema['Name'] {
  return { namespace, group, name };
}

export function nameKey({ namespace, group, name }: Schema['Name']): string {
  return JSON.stringify([namespace, group, name]);
}

/** The name, followed by namespace and group where they are not the obvious ones. */
export function QualifiedName({ name, bare }: { name: Schema['Name']; bare?: boolean }) {
  const current = useNamespace();
  const namespaceName = useNamespaceName();
  const place = [
    name.namespace !== current && namespaceName(name.namespace),
    name.group !== DEFAULT_GROUP && name.group,
  ];
  const qualifier = place.filter(Boolean).join(' / ');
  return (
    <>
      <SafeText limit={200}>{name.name}</SafeText>
      {qualifier && !bare && (
        <span className="qualifier">
          {' '}
          <SafeText limit={200}>{qualifier}</SafeText>
        </span>
      )}
    </>
  );
}

interface NameLinkProps {
  name: Schema['Name'];
  tab?: string;
  /** Leaves out namespace and group. */
  bare?: boolean;
}

export function ServiceLink({ name, tab, bare }: NameLinkProps) {
  return (
    <Link to="/service" search={{ ...nameOf(name), tab }}>
      <QualifiedName name={name} bare={bare} />
    </Link>
  );
}

export function ConfigurationLink({ name, tab }: NameLinkProps) {
  return (
    <Link to="/configuration" search={{ ...nameOf(name), tab }}>
      <QualifiedName name={name} />
    </Link>
  );
}

export function AddressLink({ ip, port }: { ip: string; port?: number | null }) {
  return (
    <Link to="/address" search={{ ip }}>
      <SafeText mono limit={200}>
        {hostAndPort({ ip, port })}
      </SafeText>
    </Link>
  );
}
