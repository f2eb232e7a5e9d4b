// In the review of a set: whom the change of one file reaches, and who manages it.
import type { ReactNode } from 'react';
import type { Name } from '@/features/configuration/data';
import { ManagedBadge } from '@/features/configuration/Managed';
import { Reach } from '@/features/configuration/review/Reach';

interface Props {
  name: Name;
  exists: boolean;
  removal: boolean;
  children?: ReactNode;
}

export function FileReach({ name, exists, removal, children }: Props) {
  return (
    <div className="row">
      {children}
      <Reach isUnread={exists} name={name} concerned={{ formal: true, removal }} />
      <ManagedBadge name={name} />
    </div>
  );
}
