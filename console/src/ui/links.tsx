// Links to the things that many pages name.
import { Link } from '@tanstack/react-router';
import type { Schema } from '@/api/client';
import { DEFAULT_GROUP, useNamespace, useNamespaceName } from '@/session/namespace';
import { hostAndPort } from '@/text/address';
import { Tag } from './Badge';
import { SafeText } from './SafeText';

/** Only the three parts of a name, of something that has more fields. */
export function nameOf({ namespace, group, name }: Schema['Name']): Schema['Name'] {
  return { namespace, group, name };
}

export function nameKey({ namespace, group, name }: Schema['Name']): string {
  return JSON.stringify([namespace, group, name]);
}

/** Namespace and group of a name, where they are not the obvious ones. */
function usePlace(): (name: Pick<Schema['Name'], 'namespace' | 'group'>) => string {
  const current = useNamespace();
  const namespaceName = useNamespaceName();
  return ({ namespace, group }) =>
    [namespace !== current && namespaceName(namespace), group !== DEFAULT_GROUP && group].filter(Boolean).join(' / ');
}

/** The name, followed by its place unless it is `bare`. */
export function QualifiedName({ name, bare }: { name: Schema['Name']; bare?: boolean }) {
  const place = usePlace()(name);
  return (
    <>
      <SafeText isName limit={200}>
        {name.name}
      </SafeText>
      {place && !bare && (
        <span className="qualifier">
          {' '}
          <SafeText limit={200}>{place}</SafeText>
        </span>
      )}
    </>
  );
}

/** The place of a name that stands in a sentence, where it would break the sentence. */
export function PlaceTag({ name }: { name: Pick<Schema['Name'], 'namespace' | 'group'> }) {
  const place = usePlace()(name);
  return (
    place && (
      <Tag>
        <SafeText limit={200}>{place}</SafeText>
      </Tag>
    )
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

export function ConfigurationLink({ name, tab, bare }: NameLinkProps) {
  // Events name the parts of prompts and skills, which have no page as configurations.
  if (name.group?.startsWith('~')) {
    const search = { namespace: name.namespace, name: name.name.split(':')[0] };
    return (
      <Link to={name.group.startsWith('~skill') ? '/skills' : '/prompts'} search={search}>
        <QualifiedName name={name} bare={bare} />
      </Link>
    );
  }
  return (
    <Link to="/configuration" search={{ ...nameOf(name), tab }}>
      <QualifiedName name={name} bare={bare} />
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
